import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { modelBytes } from '../../../../src/daemon/recovery/handover.ts'
import { ServedModels } from '../../../../src/daemon/recovery/served-models.ts'
import { VouchedModels, type VouchedModelsOptions } from '../../../../src/daemon/recovery/vouched-models.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import type { Statement } from '../../../../src/results/record/statement.ts'
import { silentLog } from '../../../../src/util/log.ts'

const steps = 10
const dimension = 100_000
const final = { step: steps, parameters: new Float32Array(dimension).fill(1) }
const own = { step: 3, parameters: new Float32Array(dimension) }

interface Scene extends Partial<VouchedModelsOptions> {
  /** The last step that the holder's statement names. */
  readonly signedStep?: number
  readonly pieceMs?: number
  readonly awayMs?: readonly [number, number]
}

/** One finished member is left. Returns the model that a late one has after an hour, and how much it has downloaded. */
async function lateMember(
  t: TestContext,
  { signedStep = steps, pieceMs = 1, awayMs = [0, 0], ...changes }: Scene = {},
) {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const isConnected = () => clock.now() < awayMs[0] || clock.now() >= awayMs[1]
  const statement = {
    subject: [{ digest: { weightsSha256: 'signed' } }],
    predicate: { step: signedStep },
  } as unknown as Statement
  let bytes = 0
  const source = new VouchedModels({
    ...{ mesh: { clock }, f: 0, steps, dimension, isConnected, log: silentLog },
    usual: { latest: () => 0, adopt: async () => own },
    greeter: {
      states: new Map([['holder', { from: 0, shown: 0, reached: 0, completed: 0, isGreeted: false }]]),
    },
    statements: { fetch: async () => statement },
    signers: [{ peer: 'holder', role: 'peer' }],
    isWaiting: () => true,
    digestOf: async () => 'signed',
    async fetch(_, signal, { download } = assert.fail()) {
      for (const piece of new ServedModels({ latest: () => final }).read('late', download.length)) {
        await clock.sleep(isConnected() ? pieceMs : 1e9, { signal })
        signal.throwIfAborted()
        download.append(piece)
        bytes += piece.length
      }
      return download.finiteModel()
    },
    ...changes,
  })
  source.watch(() => {}, t.signal).catch(() => {})
  await virtual.until(clock.sleep(3_600_000))
  const { step } = await source.adopt(source.latest(0), own, t.signal)
  return { step, copies: bytes / modelBytes(dimension) }
}

test('the final model arrives once, also on a very slow link that breaks for a while', async (t) => {
  assert.deepEqual(await lateMember(t, { pieceMs: 8_000, awayMs: [20_000, 600_000] }), {
    step: steps,
    copies: 1,
  })
})

test('a final model with other weights than the signed ones is refused, and not downloaded again', async (t) => {
  assert.deepEqual(await lateMember(t, { digestOf: async () => 'other' }), { step: own.step, copies: 1 })
})

test('nothing is downloaded on the word of f members, before the last step, or while this member trains', async (t) => {
  for (const scene of [{ f: 1 }, { signedStep: steps - 1 }, { isWaiting: () => false }])
    assert.deepEqual(await lateMember(t, scene), { step: own.step, copies: 0 })
})
