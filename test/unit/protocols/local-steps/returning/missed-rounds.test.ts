import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { StepTimer } from '../../../../../src/agreement/step-timer.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { MissedRounds } from '../../../../../src/protocols/local-steps/returning/missed-rounds.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import type { LocalStepsRun } from '../../../../../src/protocols/local-steps/stages.ts'
import { PublishedPositions } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import { encodeUpdate, positionAt } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { swarm } from '../../../lab/simulator/small-swarm.ts'

const format = { bits: 8 } as const
const firstModel = () => Float32Array.of(0)

/** Returns the positions after a first round in which members 1, 2, ... have sent `values`. */
async function positionsAfter(mesh: Mesh, values: readonly number[]): Promise<PublishedPositions> {
  const first = positionAt(firstModel())
  const positions = new PublishedPositions(mesh, first, memoryStore(1, format), undefined, true)
  const updates = values.map((value, i) => {
    const { payload } = encodeUpdate(first, Float32Array.of(value), format) ?? assert.fail()
    const update = positions.decoder.decode(payload)
    assert.ok('value' in update)
    return { peer: positions.trainers[i + 1] ?? assert.fail(), value: update.value }
  })
  for (const { peer, value } of updates) positions.take(peer, 1, value)
  positions.committed.admit(1, updates)
  await positions.after(1, values.length, new AbortController().signal)
  return positions
}

/** Member 0 was late for a round in which the others have used the values 1, 2 and 3. */
async function usesInputsOfOthers(received: readonly number[]): Promise<boolean> {
  const { clock, meshes } = swarm({ n: 4, seed: 1 })
  const [mesh = assert.fail(), witness = assert.fail()] = meshes
  const senders = meshes.slice(1).map(({ self }) => self)
  const digest = (await positionsAfter(witness, [1, 2, 3])).digestOf(senders)
  const inputs = { senders, digest }
  const { signal } = new AbortController()
  const run = {
    mesh,
    positions: await positionsAfter(mesh, received),
    timer: new StepTimer(mesh.clock),
    exchange: { missedUpdatesMs: 1_000, catchUpMs: 2_000 },
    options: { f: 1, steps: 1, rule: {}, returns: { inputsOf: async () => inputs }, signal },
  } as unknown as LocalStepsRun
  return (await clock.until(new MissedRounds(run, signal).inputsIfInDoubt(1, firstModel()))) === inputs
}

test('a late member computes a round as the others did, if it has their updates', async () => {
  assert.equal(await usesInputsOfOthers([1, 2, 3]), true)
})

test('a late member notices that a sender has given it another update than the others, or none', async () => {
  assert.equal(await usesInputsOfOthers([1, 2, 100]), false)
  assert.equal(await usesInputsOfOthers([1, 2]), false)
})

/** Returns what a member asks when it replays from round 3 on, after its connections to `broken` others have ended. */
async function questionsOfReplay(changes: object, broken = 0): Promise<string[]> {
  const events: string[] = []
  const leaving = new AbortController()
  const peers = ['self', 'a', 'b', 'c']
  const returns = {
    async inputsOf(step: number) {
      events.push(`inputs ${step}`)
      return { senders: [], digest: '' }
    },
    hasDivergedIn: async (step: number) => events.push(`diverged in ${step}?`) > 0,
    onDiverged: () => leaving.abort('left'),
  }
  const mesh = {
    members: peers.map((peer) => ({ peer })),
    async *presence() {
      yield* [new Set(peers), new Set(peers.slice(0, peers.length - broken))]
    },
  }
  const run = {
    mesh,
    positions: {
      setStartModel() {
        throw 'gathers'
      },
    },
    timer: { exchange: (work: () => unknown) => work() },
    options: { f: 1, steps: 9, rule: {}, returns, signal: leaving.signal, ...changes },
  } as unknown as LocalStepsRun
  const rounds = new MissedRounds(run, leaving.signal)
  await setImmediate()
  await rounds.replay(3, firstModel(), true).catch((end) => events.push(end))
  return events
}

test('a member that was cut off from more than f others leaves if it has ended the round before differently', async () => {
  assert.deepEqual(await questionsOfReplay({}, 1), ['inputs 3', 'gathers'])
  assert.deepEqual(await questionsOfReplay({}, 2), ['inputs 3', 'diverged in 2?', 'left'])
})

test('a member replays neither the last round, nor any under a rule with a memory', async () => {
  assert.deepEqual(await questionsOfReplay({ steps: 3 }), [])
  assert.deepEqual(await questionsOfReplay({ rule: { withRound() {} } }), [])
})
