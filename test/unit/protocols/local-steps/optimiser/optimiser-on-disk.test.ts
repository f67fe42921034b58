/** The server optimiser of a member that streams: its state in files, and its passes on another thread. */
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { after, test } from 'node:test'
import { ScratchFiles } from '../../../../../src/daemon/state/scratch-files.ts'
import { rowLength } from '../../../../../src/gar/kernels/block-memory.ts'
import { systemClock } from '../../../../../src/peer/base/system.ts'
import { diskStore, pausingStore } from '../../../../../src/protocols/local-steps/block-store.ts'
import { MemberOptimiser } from '../../../../../src/protocols/local-steps/optimiser/member-optimiser.ts'
import { memoryStore, type RoundStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { trainedNormIn } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'
import { type BytesOrFile, loadBytes } from '../../../../../src/util/stored-data.ts'

const files = new ScratchFiles(tmpdir(), assert.ifError)
after(() => files.close())

const dimension = rowLength + 3
const newModel = () => new Float32Array(files.allocate(4 * dimension))
const copiesOf = (vectors: readonly BytesOrFile[] = []) => vectors.map((bytes) => loadBytes(bytes).slice())

/** Takes rounds in which all weights move by `step`. Round 4 claims less training, and so loses its momentum. */
async function roundsIn(store: RoundStore, text: string) {
  let claimed = 0
  const options = { serverOptimiser: parseServerOptimiser(text), steps: 20, f: 0 }
  const optimiser = new MemberOptimiser(store, { trainedNormOf: () => claimed }, options)
  const rounds = []
  const downloads = []
  let w: Float32Array = newModel()
  for (let step = 1; step <= 8; step++) {
    const aggregate = newModel()
    aggregate.set(w.map((x) => x + step))
    const update = await optimiser.addTrainedNorm(new Uint8Array(4), w, aggregate)
    claimed = trainedNormIn(update, store.format) / (step === 4 ? 3 : 1)
    w = await optimiser.apply(step, { before: w, received: ['a'] }, aggregate)
    const { optimiserState } = optimiser.report()
    rounds.push({ model: w.slice(), state: copiesOf(optimiserState?.vectors) })
    if (step === 2) downloads.push(...(optimiserState?.share() ?? []))
  }
  assert.deepEqual(copiesOf(downloads), rounds[1]?.state, 'later rounds have overwritten a download')
  return rounds
}

for (const [text, stateVectors] of [
  ['nesterov', [1, 1, 1, 0, 1, 1, 1, 1]],
  ['adam', Array(8).fill(2)],
] as const)
  test(`${text} gives the same bits on the thread of the passes, and keeps a shared state unchanged`, async () => {
    const format = { bits: 4, hasTrainedNorm: text === 'nesterov' } as const
    const inMemory = await roundsIn(memoryStore(dimension, format), text)
    assert.deepEqual(
      inMemory.map(({ state }) => state.length),
      stateVectors,
    )
    assert.deepEqual(await roundsIn(diskStore(files, newModel(), format), text), inMemory)
    const alone = { clock: systemClock, members: [] }
    const pausing = pausingStore(alone, newModel(), format, (bytes) => files.allocate(bytes), 2)
    assert.deepEqual(await roundsIn(pausing, text), inMemory)
  })
