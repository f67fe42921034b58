/** The files to which commands write their results, such as the file of `--report`. */
import { access, constants, lstat, open, rm, stat, writeFile } from 'node:fs/promises'
import { isCodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { isStateFile } from './state-files.ts'

/**
 * Checks that `file` can be written, so that a command fails before its long work rather than after. Does nothing if
 * `file` is undefined.
 *
 * @throws COMMAND_NOT_WRITTEN
 */
export async function checkOutputFile(file: string | undefined): Promise<void> {
  if (file === undefined) return
  await reportFailure(file, async () => {
    const existing = await stat(file).catch(() => undefined)
    if (existing?.isDirectory()) throw new Error('it is a directory')
    if (await isSpecial(file)) return access(file, constants.W_OK)
    // Writing the result will create a new file in this directory, which then replaces `file`.
    const probe = `${file}.${process.pid}.tmp`
    await (await open(probe, 'w')).close()
    await rm(probe)
  })
}

/** @throws COMMAND_NOT_WRITTEN if `file` is one of `inputs`, by whatever path or link */
export async function refuseInputs(file: string | undefined, inputs: readonly string[]): Promise<void> {
  if (file === undefined) return
  const idOf = (path: string) =>
    stat(path, { bigint: true }).then(
      ({ dev, ino }) => `${dev} ${ino}`,
      () => undefined,
    )
  const [id, ...others] = await Promise.all([file, ...inputs].map(idOf))
  if (id !== undefined && others.includes(id))
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file, reason: 'it is part of the input' })
}

/** @throws COMMAND_NOT_WRITTEN */
export async function writeOutputFile(
  file: string,
  content: string | Uint8Array | AsyncIterable<string | Uint8Array>,
): Promise<void> {
  await reportFailure(file, async () =>
    (await isSpecial(file)) ? writeFile(file, content) : writeFileAtomic(file, content),
  )
}

/** Whether `file` is a link, a pipe or a device, such as /dev/stdout. A rename would replace it with a regular file. */
async function isSpecial(file: string): Promise<boolean> {
  return (await lstat(file).catch(() => undefined))?.isFile() === false
}

async function reportFailure(file: string, write: () => Promise<void>): Promise<void> {
  try {
    if (isStateFile(file)) throw new Error('medoid keeps a file of its own under this name')
    await write()
  } catch (cause) {
    if (isCodedError(cause) || (cause instanceof Error && cause.name === 'AbortError')) throw cause
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw commandError({ code: 'COMMAND_NOT_WRITTEN', file, reason }, { cause })
  }
}
