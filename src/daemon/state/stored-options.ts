/**
 * `options.json`: the options of the last `medoid up`. `--trainer`, `--rule` and `--attack` are excluded, so that the
 * contents of a state directory can never make medoid run a program.
 *
 * Users may edit the file, but an unknown name or an invalid value is an error. If a script replaces it with a file of
 * its own, `medoid up` needs all options again.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import * as z from 'zod'
import { failsChecksum, parseCheckedJson } from '../../util/checksums/json-checksum.ts'
import { defaultMinCount } from '../../util/default-min-count.ts'
import { beginsAsOwn } from './damage/json-openings.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { keepForeignJson } from './foreign-files.ts'
import { statePath } from './state-files.ts'
import { readIfExists } from './stored-file.ts'

const path = z.string().transform((text) => resolve(text))
const addresses = z.array(z.string()).readonly()
const flag = z.boolean().exactOptional()

const optionsSchema = z.object({
  /** The id of the swarm that the options were given for. Releases up to 0.4.0 do not store it. */
  swarmId: z.string().optional(),
  network: z.object({ listen: addresses, announce: addresses, dialOnly: flag, upnp: flag }),
  other: z.object({
    certificate: path.exactOptional(),
    mdns: flag,
    dataset: path.exactOptional(),
    /** The data that the founder's swarm file named, whether or not `--dataset` replaced them. */
    datasetOfFile: path.exactOptional(),
    commonTest: path.exactOptional(),
    publishMetrics: flag,
    publishScores: flag,
    publishOwn: flag,
    minCount: z.int().min(0).exactOptional(),
    evaluateOnly: flag,
    best: z.string().exactOptional(),
    metric: z.string().exactOptional(),
    outsideProof: z.boolean(),
  }),
  /** More options of the kind of `other`. Stored files have them under this name. */
  sinceEdition2: z
    .object({
      page: flag,
      calibration: flag,
      baseline: flag,
      own: flag,
      personalise: flag,
      stream: flag,
      signScript: path.exactOptional(),
      trainerTimeout: z.number().exactOptional(),
    })
    .default({}),
})

export type RememberedOptions = z.infer<typeof optionsSchema>
export type RememberedFlags = Readonly<
  RememberedOptions['network'] & RememberedOptions['other'] & RememberedOptions['sinceEdition2']
>

/** People edit the file, and a misspelt `minCount` must not pass for none. */
const fileSchema = z.strictObject({
  ...optionsSchema.shape,
  network: optionsSchema.shape.network.strict(),
  other: optionsSchema.shape.other.strict(),
  sinceEdition2: optionsSchema.shape.sinceEdition2.unwrap().strict().default({}),
})

/** A program, such as a training script, has saved its own JSON in the place of medoid's file. */
export class OverwrittenOptions extends Error {}

/** Returns undefined if medoid has stored no options. Rejects with the reason if they are damaged or unreadable. */
export async function readOptions(data: string): Promise<RememberedOptions | undefined> {
  const text = await readIfExists(statePath(data, 'options.json'))
  if (text === undefined || isUsersFile(data, text)) return undefined
  if (failsChecksum(text))
    throw new Error(
      'its blank first line is the checksum of another content; after an edit, delete that line',
    )
  if (isOtherJson(text)) throw new OverwrittenOptions('another program has overwritten it')
  const { data: options, error } = fileSchema.safeParse(parseCheckedJson(text))
  const [issue] = error?.issues ?? []
  if (issue !== undefined) throw new Error(`${issue.path.join('.') || 'top level'}: ${issue.message}`)
  return options
}

/** Whether the text is a whole object or list without medoid's names. It need not parse, because Python writes NaN. */
function isOtherJson(text: string): boolean {
  return /^[{[].*[}\]]$/s.test(text.trim()) && !/"(?:listen|outsideProof|minCount)"/.test(text)
}

/** Where no peer has run yet, the file is the user's, unless `init --from` has written it. */
function isUsersFile(data: string, text: string): boolean {
  if (isPresent(statePath(data, 'swarm.json')) || isPresent(statePath(data, 'format.json'))) return false
  // An editor that saves UTF-16 puts zeros between the letters.
  return !beginsAsOwn('options.json', text) && !text.replaceAll('\0', '').includes('"outsideProof"')
}

/**
 * Stores the options, with absolute paths. This blocks, so that a peer which has said that it runs cannot be killed with
 * the options of an earlier start.
 */
export function writeOptions(data: string, swarmId: string | undefined, flags: RememberedFlags): void {
  const file = statePath(data, 'options.json')
  const temporary = `${file}.${process.pid}.tmp`
  const options = optionsSchema.parse({ swarmId, network: flags, other: flags, sinceEdition2: flags })
  writeFileSync(temporary, JSON.stringify(options, undefined, 2), { mode: 0o600, flush: true })
  keepForeignJson(file, optionsSchema)
  renameSync(temporary, file)
}

/** Returns the `--min-count` that carries over to another swarm. One below the default is a consent, which does not. */
export function inheritedMinimum(options: RememberedOptions | undefined): { readonly minCount?: number } {
  const { minCount = 0 } = options?.other ?? {}
  return minCount < defaultMinCount ? {} : { minCount }
}
