/**
 * The options that `medoid up --data DIR` reuses from the last start in DIR. `--trainer`, `--rule` and `--attack` are
 * excluded, so that the contents of a state directory can never make medoid run a program.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import * as z from 'zod'
import { checkStateFormat } from '../../daemon/state/format.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { commandError } from '../shared/errors.ts'

const path = z.string().transform((text) => resolve(text))
const addresses = z.array(z.string()).readonly()

/**
 * The network options. They depend on each other, so if the command line has any of them, all remembered network
 * options are ignored.
 */
const networkSchema = z.object({
  listen: addresses,
  announce: addresses,
  dialOnly: z.boolean().exactOptional(),
  upnp: z.boolean().exactOptional(),
})

const otherSchema = z.object({
  certificate: path.exactOptional(),
  mdns: z.boolean().exactOptional(),
  dataset: path.exactOptional(),
  commonTest: path.exactOptional(),
  publishMetrics: z.boolean().exactOptional(),
  best: z.string().exactOptional(),
  outsideProof: z.boolean(),
})

const fileSchema = z.object({ network: networkSchema, other: otherSchema })
type RememberedFlags = z.infer<typeof networkSchema> & z.infer<typeof otherSchema>

const fileIn = (data: string) => join(data, 'options.json')

/**
 * Stores the options in the state directory `data`, with absolute paths. This blocks, so that a peer which has said that
 * it runs cannot be killed with the options of an earlier start.
 */
export function rememberFlags(data: string, flags: RememberedFlags, log: Log): void {
  const temporary = `${fileIn(data)}.${process.pid}.tmp`
  try {
    const text = JSON.stringify(fileSchema.parse({ network: flags, other: flags }), undefined, 2)
    writeFileSync(temporary, text, { mode: 0o600, flush: true })
    renameSync(temporary, fileIn(data))
  } catch (error) {
    log.warn('the options could not be saved; repeat them at the next start', { reason: reasonOf(error) })
  }
}

/**
 * Reads the options of the last start from the state directory `data`, and uses them as defaults for `given`.
 *
 * @throws COMMAND_BAD_OPTION if the saved options are damaged. Starting without them could open a port that the
 *   operator kept closed
 */
export async function recallFlags<Flags extends RememberedFlags>(data: string, given: Flags): Promise<Flags> {
  await checkStateFormat(data)
  try {
    const { network, other } = fileSchema.parse(JSON.parse(await readFile(fileIn(data), 'utf8')))
    const hasNetwork = given.listen.length + given.announce.length > 0 || given.dialOnly || given.upnp
    const outsideProof = given.outsideProof || other.outsideProof
    return { ...other, ...given, ...(!hasNetwork && network), outsideProof }
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && ['ENOENT', 'ENOTDIR'].includes(`${cause.code}`))
      return given
    const allowed =
      'a directory without a damaged options.json. Delete this file, and run medoid up with all options'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: data, allowed }, { cause })
  }
}
