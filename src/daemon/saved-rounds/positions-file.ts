/** The file with all members' positions. It is n times the model, so it is read and written in pieces. */

import { open, statfs } from 'node:fs/promises'
import * as z from 'zod'
import type { Step } from '../../messaging/mesh.ts'
import { decodeHeader, safetensorsHeader } from '../../model/files/safetensors.ts'
import { readValidHeader } from '../../model/files/tensor-checksum.ts'
import type { ResumedRound, SavedPosition } from '../../protocols/round-saver.ts'
import { formatBytes } from '../../util/format.ts'
import { freeBytes } from '../../util/machine/disk-space.ts'
import { piecesOf, type ReservedFile, storedPieceBytes } from '../../util/stored-data.ts'
import { unlessAbsent, writeFileAtomic } from '../../util/write-file.ts'
import { checksumOfCheckpoint, zeroChecksum } from '../state/damage/checkpoint-checksum.ts'
import { stateError } from '../state/errors.ts'
import { largeModelParameters } from '../state/model-file-pace.ts'
import { replaceThroughSpare, spareBytes } from '../state/spare-file.ts'
import { statePath } from '../state/state-files.ts'
import { parseJson } from '../state/stored-file.ts'

const contentsSchema = z.object({
  /** The last round whose exchange has ended. */
  step: z.int(),
  positions: z.array(
    z.object({
      peer: z.string(),
      digest: z.string(),
      step: z.int(),
      size: z.number(),
      // An attacker may claim infinity, which JSON writes as null.
      trainedNorm: z.number().catch(Number.POSITIVE_INFINITY),
      isBelieved: z.boolean(),
      isIdle: z.boolean(),
    }),
  ),
})

export type PositionsFile = z.infer<typeof contentsSchema> & Pick<ResumedRound, 'readPositions'>

export const positionsPath = (data: string): string => statePath(data, 'medoid-round-positions.safetensors')

/** Rejects unless the disk keeps room for two models and for a checkpoint, because the run needs its other files more. */
export async function writePositions(
  data: string,
  step: Step,
  saved: readonly SavedPosition[],
  checkpointBytes = 0,
): Promise<void> {
  const path = positionsPath(data)
  const vectors = saved.map(({ bytes }) => bytes)
  const copyBytes = vectors[0]?.byteLength ?? 0
  const isLarge = copyBytes >= 4 * largeModelParameters
  const keptBytes = Math.max(2 * copyBytes, checkpointBytes)
  const neededBytes = vectors.length * copyBytes + keptBytes - (isLarge ? await spareBytes(path) : 0)
  if (freeBytes(await statfs(data)) < neededBytes)
    throw new Error(`less than ${formatBytes(neededBytes)} is free`)
  const tensors = saved.map(({ peer, bytes }) => {
    const length = bytes.byteLength / 4
    return { name: peer, shape: [length], values: { length } }
  })
  const contents = JSON.stringify({ step, positions: saved.map(({ bytes, ...facts }) => facts) })
  const content = (gmac: string) => piecesOf([safetensorsHeader(tensors, { contents, gmac }), ...vectors])
  const gmac = await checksumOfCheckpoint(content(zeroChecksum))
  const write = isLarge ? replaceThroughSpare : writeFileAtomic
  await write(path, content(gmac), { mode: 0o600 })
}

/** Returns undefined if there is no such file. A start has already set a damaged one aside. */
export async function openPositions(data: string): Promise<PositionsFile | undefined> {
  const path = positionsPath(data)
  await using file = await open(path).catch(unlessAbsent)
  if (file === undefined) return undefined
  const header = await readValidHeader(file)
  const { metadata } = decodeHeader(header, (await file.stat()).size)
  const { data: contents } = contentsSchema.safeParse(parseJson(metadata.contents ?? ''))
  if (contents === undefined) return undefined
  return {
    ...contents,
    async readPositions(reserve) {
      const positions = contents.positions.map((facts) => ({ ...facts, bytes: reserve() }))
      await fill(
        positions.map(({ bytes }) => bytes),
        path,
        header.length,
      )
      return positions
    },
  }
}

async function fill(
  targets: readonly (Uint8Array | ReservedFile)[],
  path: string,
  start: number,
): Promise<void> {
  await using file = await open(path)
  const buffer = new Uint8Array(storedPieceBytes)
  let offset = start
  for (const target of targets)
    for (let from = 0; from < target.byteLength; from += storedPieceBytes) {
      const piece = buffer.subarray(0, target.byteLength - from)
      const { bytesRead } = await file.read(piece, 0, piece.length, offset)
      if (bytesRead < piece.length) throw stateError({ code: 'DAEMON_FILE_DAMAGED', path })
      if (target instanceof Uint8Array) target.set(piece, from)
      else target.write(from, piece)
      offset += bytesRead
    }
}
