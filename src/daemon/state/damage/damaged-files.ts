/** Finds the damaged files of a state directory, and sets aside those that a member can get again or do without. */
import { open, readdir, readFile, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { isDamagedTensorFile } from '../../../model/files/tensor-checksum.ts'
import { openEnvelope } from '../../../results/record/envelope.ts'
import { recordSchema } from '../../../results/record/statement.ts'
import { failsOnnxChecksum } from '../../../util/checksums/onnx-checksum.ts'
import { reasonOf } from '../../../util/coded-error.ts'
import { type Log, logLineOf } from '../../../util/log.ts'
import { stateError } from '../errors.ts'
import { type StateFileName, statePath } from '../state-files.ts'
import { parseJson } from '../stored-file.ts'
import { isDamagedCheckpoint } from './checkpoint-checksum.ts'
import { failsChecksumFile } from './checksum-file.ts'
import { beginsAsOwn } from './json-openings.ts'

/** A file of the user may have the same name, unless that has medoid's prefix. */
async function isDamagedJson(path: string, name: StateFileName): Promise<boolean> {
  const text = await readFile(path, 'utf8')
  const isOwn = name.startsWith('medoid-') || beginsAsOwn(name, text)
  return isOwn && parseJson(text) === undefined
}

async function isDamagedRecord(path: string): Promise<boolean> {
  const record = recordSchema.safeParse(parseJson(await readFile(path, 'utf8'))).data
  return record === undefined || record.envelopes.some((envelope) => openEnvelope(envelope) === undefined)
}

/** The file may have no checksum beside it. Members would then silently agree on their facts a second time. */
async function isDamagedFacts(path: string): Promise<boolean> {
  return (await failsChecksumFile(path)) || parseJson(await readFile(path, 'utf8')) === undefined
}

const isDamagedOnnx = async (path: string) => failsOnnxChecksum(await readFile(path))

/**
 * A member must not go on without its key, membership or privacy choices. Their readers throw an error instead.
 *
 * A damaged file has these results:
 * - A checkpoint, a model, or the agreed facts and statistics: the member gets the content from the others, or from its
 *   checkpoint. If the checkpoints of all members are damaged, it stops with DAEMON_NO_SOUND_MODEL.
 * - Votes, addresses, names, findings, `floor.json`, `journal.json` or a rule's state: it goes on without the file.
 * - Local tensors or the best round: medoid keeps the file under another name. Only a backup restores that training.
 * - The key, `swarm.json`, `options.json`, privacy files, `calibration.json`, `flower-state.pb`, or a study's terms and
 *   history: an error names the file.
 * - `record.json`: the start warns, and only statements with a valid signature count.
 *
 * Signatures cover `swarm.json` and the changes of members. Votes, names, addresses and single numbers are checked for
 * their form. The curves in `runs.sqlite`, reports and logs have no checksum.
 */
const checks = {
  'checkpoint.safetensors': isDamagedCheckpoint,
  'model.safetensors': isDamagedTensorFile,
  'own.safetensors': isDamagedTensorFile,
  'medoid-rule.safetensors': isDamagedTensorFile,
  'medoid-round-positions.safetensors': isDamagedCheckpoint,
  'model.onnx': isDamagedOnnx,
  'medoid-first-model.bin': failsChecksumFile,
  'first-model.onnx': failsChecksumFile,
  'first-model.bin': failsChecksumFile,
  'medoid-statistics.json': failsChecksumFile,
  'data-facts.json': isDamagedFacts,
  'addresses.json': isDamagedJson,
  'changes.json': isDamagedJson,
  'end.json': isDamagedJson,
  'findings.json': isDamagedJson,
  'floor.json': isDamagedJson,
  'journal.json': isDamagedJson,
  'member-ips.json': isDamagedJson,
  'names.json': isDamagedJson,
  'patience.json': isDamagedJson,
  'medoid-addresses.json': isDamagedJson,
  'medoid-attendance.json': isDamagedJson,
  'medoid-defaults.json': isDamagedJson,
  'medoid-findings.json': isDamagedJson,
  'medoid-local-from.json': isDamagedJson,
  'medoid-pace.json': isDamagedJson,
  'medoid-past-runs.json': isDamagedJson,
  'medoid-provisional.json': isDamagedJson,
  'medoid-round.json': isDamagedJson,
  'medoid-samples.json': isDamagedJson,
  'medoid-schedules.json': isDamagedJson,
  'medoid-scores.json': isDamagedJson,
  'medoid-source.json': isDamagedJson,
  'medoid-started.json': isDamagedJson,
  'medoid-statistics-tensors.json': isDamagedJson,
} satisfies Partial<Record<StateFileName, (path: string, name: StateFileName) => Promise<boolean>>>

type CheckedName = keyof typeof checks

const isChecked = (name: string): name is CheckedName => Object.hasOwn(checks, name)

/** @throws DAEMON_FILE_UNREADABLE, because a member that took such a file for missing would replace it */
async function isDamaged(data: string, name: CheckedName): Promise<boolean> {
  const path = statePath(data, name)
  try {
    // Some checks pass a file that they cannot open.
    await (await open(path)).close()
    return await checks[name](path, name)
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'DAEMON_FILE_UNREADABLE') throw cause
    if (code === 'ENOENT' || code === 'EISDIR') return false
    throw stateError({ code: 'DAEMON_FILE_UNREADABLE', path, reason: code ?? reasonOf(cause) }, { cause })
  }
}

const asidePrefix = 'medoid-damaged-'

async function setAside(path: string, log: Log): Promise<void> {
  const aside = join(dirname(path), `${asidePrefix}${Date.now()}-${basename(path)}`)
  await rename(path, aside)
  log.warn(...logLineOf(stateError({ code: 'DAEMON_FILE_SET_ASIDE', path, aside })))
}

/** Where no peer has run yet, all files are the user's. */
async function ownNames(data: string): Promise<string[]> {
  const names = await readdir(data)
  return names.includes('format.json') || names.includes('swarm.json') ? names : []
}

/** Returns the paths of the files that a start would set aside. */
export async function findDamagedFiles(data: string): Promise<string[]> {
  const paths: string[] = []
  for (const name of (await ownNames(data)).filter(isChecked))
    if (await isDamaged(data, name)) paths.push(statePath(data, name))
  return paths
}

/** The caller must hold the directory's lock. */
export async function setAsideDamagedFiles(data: string, log: Log): Promise<void> {
  for (const path of await findDamagedFiles(data)) await setAside(path, log)
  if (!(await ownNames(data)).includes('record.json')) return
  // The record stays in place, because its other statements are valid, and their signers may have left.
  const path = statePath(data, 'record.json')
  if (await isDamagedRecord(path).catch(() => true))
    log.warn(...logLineOf(stateError({ code: 'DAEMON_FILE_DAMAGED', path })))
}

/** For commands that build on a directory without asking other members. @throws DAEMON_FILE_* */
export async function requireUndamaged(data: string, names: readonly CheckedName[]): Promise<void> {
  for (const name of names)
    if (await isDamaged(data, name))
      throw stateError({ code: 'DAEMON_FILE_DAMAGED', path: statePath(data, name) })
}

/** Returns the path of a checkpoint that was set aside, unless another one has taken its place. */
export async function findDamagedCheckpoint(data: string): Promise<string | undefined> {
  const isReplaced = (await readdir(data)).includes('checkpoint.safetensors')
  return isReplaced ? undefined : findSetAside(data, 'checkpoint.safetensors')
}

/** Returns the path of the last damaged file of this name that was set aside. */
export async function findSetAside(data: string, name: CheckedName): Promise<string | undefined> {
  const names = (await readdir(data)).sort()
  const aside = names.findLast((one) => one.startsWith(asidePrefix) && one.endsWith(`-${name}`))
  return aside && join(data, aside)
}
