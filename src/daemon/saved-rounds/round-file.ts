/** The file with the round that a member is in, and the messages that it has signed. Large payloads have their own files. */

import { open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import type { Tag } from '../../messaging/mesh.ts'
import { crcOfParts, readPieces } from '../../util/checksums/pieces.ts'
import { missCauses } from '../../util/format.ts'
import { syncDirectory, unlessAbsent, writeFileAtomic } from '../../util/write-file.ts'
import { removeSpare } from '../state/spare-file.ts'
import { statePath } from '../state/state-files.ts'
import { type JsonFile, jsonFile } from '../state/stored-file.ts'
import { positionsPath } from './positions-file.ts'

const messageSchema = z.object({
  tag: z.object({
    step: z.int(),
    phase: z.string().regex(/^[a-z-]+$/),
    kind: z.string().regex(/^[a-z-]+$/),
    round: z.int(),
  }),
  /** Whether members get it only on request. */
  isOffer: z.boolean(),
  payload: z.union([z.base64(), z.object({ crc32: z.int() })]),
})

const roundSchema = z.object({
  run: z.string(),
  /** The number of changes of the roster. */
  changes: z.int(),
  step: z.int(),
  /** `messages` has all that the member has signed in the steps from `since` to `floor`. */
  since: z.int(),
  floor: z.int(),
  messages: z.array(messageSchema),
  /** Why the update of `step` contains no training. */
  untrained: z.enum(missCauses).optional(),
  /** Which of the files that a round changes existed before it. */
  earlier: z.object({ local: z.boolean(), rule: z.boolean() }),
})

export type StoredMessage = z.infer<typeof messageSchema>
export type StoredRound = z.infer<typeof roundSchema>

export const roundFile = (data: string): JsonFile<StoredRound> =>
  jsonFile(data, 'medoid-round.json', roundSchema)

/** Commitments and closings lie in the round's file itself, which saves a write for each. */
export const maxInlineBytes = 4096

/** The other files of a saved round. A script may keep its own beside them, such as `medoid-round-5.bin`. */
const ownNames = [
  /^medoid-round-(?:positions|local|rule)\.safetensors$/,
  /^medoid-round-\d+-(?:gradient-[a-z-]+|[a-z-]+-value)-\d+\.bin$/,
]

export const payloadPath = (data: string, { step, phase, kind, round }: Tag): string =>
  join(data, `medoid-round-${step}-${phase}-${kind}-${round}.bin`)

export async function writePayload(
  data: string,
  tag: Tag,
  bytes: Uint8Array,
): Promise<StoredMessage['payload']> {
  if (bytes.length <= maxInlineBytes) return Buffer.from(bytes).toString('base64')
  await writeFileAtomic(payloadPath(data, tag), bytes, { mode: 0o600 })
  return { crc32: await crcOfParts([bytes]) }
}

/** Returns undefined if the payload's file is missing or damaged. */
export async function readPayload(
  data: string,
  { tag, payload }: StoredMessage,
): Promise<Uint8Array | undefined> {
  if (typeof payload === 'string') return new Uint8Array(Buffer.from(payload, 'base64'))
  await using file = await open(payloadPath(data, tag)).catch(unlessAbsent)
  if (file === undefined) return undefined
  const bytes = new Uint8Array((await file.stat()).size)
  let length = 0
  for await (const piece of readPieces(file, 0)) {
    bytes.set(piece, length)
    length += piece.length
  }
  return (await crcOfParts([bytes])) === payload.crc32 ? bytes : undefined
}

export async function removePayload(data: string, { tag, payload }: StoredMessage): Promise<void> {
  if (typeof payload !== 'string') await rm(payloadPath(data, tag), { force: true })
}

/** Once this resolves, not even a power cut brings the round back. */
export async function removeSavedRound(data: string): Promise<void> {
  const names = await readdir(data)
  if (names.includes('medoid-round.json')) {
    await rm(statePath(data, 'medoid-round.json'))
    await syncDirectory(data)
  }
  for (const name of names)
    if (ownNames.some((pattern) => pattern.test(name))) await rm(join(data, name), { force: true })
  await removeSpare(positionsPath(data))
}
