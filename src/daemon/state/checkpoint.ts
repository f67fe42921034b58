/**
 * The model from which a peer continues after a restart. The state of a server optimiser follows the weights in the same
 * file, so that no crash can separate them.
 */

import { type FileHandle, open } from 'node:fs/promises'
import * as z from 'zod'
import type { ServerOptimiserState } from '../../agreement/step-report.ts'
import { fixedOptimiserState } from '../../agreement/step-report.ts'
import type { Step } from '../../messaging/mesh.ts'
import { fileFailed, modelShape, readModel, writeModelFile } from '../../model/files/model-file.ts'
import { safetensorsHeader } from '../../model/files/safetensors.ts'
import { type BytesOrFile, piecesOf, type ScratchSpace, storedPieceBytes } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { checksumOfCheckpoint, isDamagedCheckpoint, zeroChecksum } from './damage/checkpoint-checksum.ts'
import { throwIfUnreadable } from './damage/unreadable-file.ts'
import { largeModelParameters } from './model-file-pace.ts'
import { removeSpare, replaceThroughSpare } from './spare-file.ts'
import { checkpointPath } from './state-directory.ts'

/** More than the header of a checkpoint has. */
const headerBytes = 4096
const headerSchema = z.object({ __metadata__: z.record(z.string(), z.string()) })
const stateVectorsSchema = z.enum(['0', '1', '2']).default('0').transform(Number)

type Metadata = Readonly<Record<string, string>>

interface SavedModel {
  readonly step: Step
  readonly parameters: Float32Array
  readonly optimiserState?: ServerOptimiserState | undefined
}

/**
 * @param steps the last step of the run
 * @throws MODEL_FILE_FAILED
 */
export async function writeCheckpoint(
  data: string,
  { step, parameters, optimiserState }: SavedModel,
  { run, steps }: { readonly run: string; readonly steps: Step },
): Promise<void> {
  const state = optimiserState?.vectors ?? []
  const metadata = {
    ...{ run, step: `${step}`, steps: `${steps}` },
    ...(state.length > 0 && { optimiserVectors: `${state.length}` }),
  }
  function* content(gmac: string) {
    yield headerOf(parameters.length, state.length, { ...metadata, gmac })
    yield bytesOf(parameters)
    yield* piecesOf(state)
  }
  const path = checkpointPath(data)
  const pieces = content(await checksumOfCheckpoint(content(zeroChecksum)))
  if (parameters.length < largeModelParameters) return writeModelFile(path, pieces)
  try {
    await replaceThroughSpare(path, pieces)
    if (step >= steps) await removeSpare(path)
  } catch (cause) {
    throw fileFailed(path, cause)
  }
}

function headerOf(length: number, stateVectors: number, metadata: Metadata): Uint8Array {
  const names = ['parameters', ...Array.from({ length: stateVectors }, (_, i) => `optimiser.${i}`)]
  return safetensorsHeader(
    names.map((name) => ({ name, shape: [length], values: { length } })),
    metadata,
  )
}

/**
 * Returns the model that this peer saved during this run, with its step, and the last step of the run at that time.
 * Returns undefined if there is no sound model: the peer can then take over the other members' model.
 *
 * @param into receives a model as this release writes it, without a copy. It may be overwritten in any case
 * @param scratch receives the optimiser's state. Without it, the state lies in memory
 */
export async function readCheckpoint(
  data: string,
  run: string,
  into: Float32Array,
  scratch?: Pick<ScratchSpace, 'create'>,
): Promise<(SavedModel & { readonly steps: Step }) | undefined> {
  const path = checkpointPath(data)
  if (await isDamagedCheckpoint(path).catch(throwIfUnreadable(path))) return undefined
  const saved = await readInPlace(path, into, scratch)
    .catch(throwIfUnreadable(path))
    .then(async (found) => found ?? { ...(await readModel(path, modelShape(into.length))), state: [] })
    .catch(throwIfUnreadable(path))
  const step = Number(saved?.metadata.step)
  if (saved?.metadata.run !== run || !Number.isInteger(step)) return undefined
  const { parameters, metadata, state } = saved
  if (metadata.optimiserVectors !== undefined && state.length === 0) return undefined
  return {
    ...{ parameters, step, steps: Number(metadata.steps) },
    ...(state.length > 0 && { optimiserState: fixedOptimiserState(state) }),
  }
}

/** Rejects unless the file has exactly the header and the length that `writeCheckpoint` would give it. */
async function readInPlace(path: string, parameters: Float32Array, scratch?: Pick<ScratchSpace, 'create'>) {
  const { length, byteLength } = parameters
  const file = await open(path)
  try {
    const { buffer } = await file.read(Buffer.alloc(headerBytes), 0, headerBytes, 0)
    const start = 8 + buffer.readUInt32LE()
    const metadata = headerSchema.parse(JSON.parse(buffer.toString('utf8', 8, start))).__metadata__
    const stateVectors = stateVectorsSchema.parse(metadata.optimiserVectors)
    if (
      !buffer.subarray(0, start).equals(headerOf(length, stateVectors, metadata)) ||
      (await file.stat()).size !== start + (1 + stateVectors) * byteLength
    )
      throw new Error('the file has another form')
    await fill(file, start, bytesOf(parameters))
    const state: BytesOrFile[] = []
    for (let i = 1; i <= stateVectors; i++) {
      const offset = start + i * byteLength
      state.push(
        await (scratch
          ? copyToScratch(file, offset, byteLength, scratch)
          : fill(file, offset, new Uint8Array(byteLength))),
      )
    }
    return { parameters, metadata, state }
  } finally {
    await file.close()
  }
}

async function fill(file: FileHandle, offset: number, into: Uint8Array): Promise<Uint8Array> {
  for (let done = 0; done < into.length; ) {
    const { bytesRead } = await file.read(into, done, Math.min(into.length - done, 2 ** 30), offset + done)
    if (bytesRead === 0) throw new Error('the file was shortened')
    done += bytesRead
  }
  return into
}

async function copyToScratch(
  file: FileHandle,
  offset: number,
  byteLength: number,
  scratch: Pick<ScratchSpace, 'create'>,
): Promise<BytesOrFile> {
  const copy = scratch.create()
  const piece = new Uint8Array(storedPieceBytes)
  for (let done = 0; done < byteLength; done += storedPieceBytes)
    copy.append(await fill(file, offset + done, piece.subarray(0, byteLength - done)))
  return copy
}
