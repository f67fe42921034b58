/**
 * Gives a member that joins a run in progress what it needs: the initial model file, the agreed description of the
 * data, and the latest weights. The new member never relies on the word of a single member.
 */

import { createReadStream } from 'node:fs'
import { fallbackRule } from '../../agreement/guard.ts'
import { fixedOptimiserState } from '../../agreement/step-report.ts'
import type { Mesh, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { FetchFile, FileRequest, ReadFile } from '../../peer/services/member-files.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { loadVector, storedVector } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { dataFactsPath, firstModelPath } from '../state/state-directory.ts'
import type { StepModel } from './model-source.ts'

/** The size of the step number (a little-endian u32) that is sent before a model. */
export const stepBytes = 4

/** The number of bytes needed to send a model: its step number, `dimension` float32 parameters, and the optimiser's state. */
export const modelBytes = (dimension: number, stateVectors = 0): number =>
  stepBytes + (1 + stateVectors) * dimension * Float32Array.BYTES_PER_ELEMENT

/** Combines 2f + 1 models into one, with their median step and the coordinate-wise median of their parameters and states. */
export function medianModel(models: readonly StepModel[], f: number): StepModel {
  const steps = models.map(({ step }) => step).sort((a, b) => a - b)
  const vectors = models.map(({ parameters }) => parameters)
  const states = models.map(({ optimiserState }) => optimiserState?.vectors ?? [])
  const medianState = (i: number) =>
    fallbackRule.aggregate(
      states.map(({ [i]: bytes }) =>
        bytes ? loadVector(storedVector(bytes)) : new Float32Array(vectors[0]?.length ?? 0),
      ),
      f,
    )
  const length = states.map((state) => state.length).sort((a, b) => a - b)[f] ?? 0
  const model = { step: steps[f] ?? 0, parameters: fallbackRule.aggregate(vectors, f) }
  const state = Array.from({ length }, (_, i) => bytesOf(medianState(i)))
  return length === 0 ? model : { ...model, optimiserState: fixedOptimiserState(state) }
}

/** How long a member may take to send a file: 5 s, and 1 s for each MB. */
export const fileTimeoutMs = (bytes: number): Milliseconds => 5_000 + bytes / 1_000

/**
 * How long members wait for each other before step 1: `limits.readyTimeoutMs`, plus the time that the founder needs to
 * upload the model file to all other members at 1 MB/s.
 */
export function startTimeoutMs(
  { limits, modelFile }: Pick<SwarmSettings, 'limits' | 'modelFile'>,
  members: number,
): Milliseconds {
  return limits.readyTimeoutMs + Math.round(((members - 1) * modelFile.bytes) / 1_000)
}

/**
 * Returns a reader for the files that other members can request: the initial model, the agreed facts about the data,
 * and the latest model. `data` is this member's state directory.
 *
 * @param firstModel the path of the initial model
 * @param facts the path of the agreed facts
 */
export function handoverFiles(
  data: string,
  models: { read(peer: PeerId, offset: number, digest?: string): Iterable<Uint8Array> },
  firstModel = firstModelPath(data),
  facts = dataFactsPath(data),
): ReadFile {
  return (name, start, _, { peer, digest }) => {
    if (name === 'first-model') return createReadStream(firstModel, { start })
    if (name === 'data-facts') return createReadStream(facts, { start })
    return models.read(peer, start, digest)
  }
}

export interface HandoverOptions {
  readonly mesh: Pick<Mesh, 'self' | 'members' | 'clock'>
  readonly fetchFile: FetchFile
  /** The maximum number of attackers among all members. */
  readonly f: number
  /** These members are not asked, because they must not shape the model. */
  readonly evaluators?: ReadonlySet<PeerId> | undefined
  readonly signal: AbortSignal
}

/**
 * Fetches a file, and returns it once f + 1 members have sent identical copies. At least one of these members is
 * honest.
 */
export function fetchConfirmed(
  file: Omit<FileRequest, 'signal'>,
  options: HandoverOptions,
): Promise<Uint8Array> {
  const copies: string[] = []
  return fetchFromAll(file, options, (bytes) => {
    const digest = toHex(sha256(bytes))
    copies.push(digest)
    return copies.filter((copy) => copy === digest).length > options.f ? bytes : undefined
  })
}

/**
 * Fetches a file from all other members in parallel, and calls `take` with each copy as it arrives. `take` returns
 * undefined to wait for more copies, or a value to resolve the promise with.
 */
export function fetchFromAll<T>(
  file: Omit<FileRequest, 'signal'>,
  { mesh, fetchFile, evaluators, signal: parent }: HandoverOptions,
  take: (bytes: Uint8Array) => T | undefined,
): Promise<T> {
  return withChildSignal(parent, (signal) => {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    for (const { peer } of mesh.members)
      if (peer !== mesh.self && !evaluators?.has(peer))
        fetchFile(peer, { ...file, signal })
          .then(take)
          .then((result) => result !== undefined && resolve(result), reject)
    return abortable(promise, signal)
  })
}
