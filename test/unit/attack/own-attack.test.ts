import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownAdversary, ownAttack } from '../../../src/attack/own-attack.ts'
import { runScript, type Script } from '../../../src/attack/script.ts'
import { meanVector } from '../../../src/attack/vector-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { swarm } from '../lab/simulator/small-swarm.ts'

test('an own attack receives the honest vectors, and harms plain averaging like a built-in attack', async () => {
  const attack = ownAttack('opposite', ({ honest }) => Float32Array.from(meanVector(honest), (x) => -2 * x))
  const { models } = await runSimulatedSwarm({
    seed: 1,
    n: 4,
    f: 0,
    steps: 20,
    rule: parseRule('average'),
    modelRule: parseRule('median'),
    learner: () =>
      quadraticLearner({
        center: Float32Array.of(1, 1),
        schedule: { kind: 'constant', rate: 0.2 },
      }),
    attacks: new Map([[3, attack]]),
  })
  // The mean of three g and one -2g is g / 4, so with rate 0.2 each step removes a twentieth of the error, not a
  // fifth.
  for (const [x = Number.NaN] of models.values())
    assert.ok(Math.abs(1 - x - 0.95 ** 20) < 0.01, `${x} after 20 steps`)
})

test("simulated attackers know each other's honest vectors, their number and their own rank", async () => {
  const seen = new Set<string>()
  const nosy = ownAttack('nosy', ({ colluding, attackers, rank, own }) => {
    seen.add(`${rank} of ${attackers}: ${colluding.map((vector) => Math.round(vector[0] ?? 0))}`)
    return own
  })
  await runSimulatedSwarm({
    seed: 1,
    n: 5,
    f: 0,
    steps: 1,
    rule: parseRule('average'),
    modelRule: parseRule('average'),
    learner: (position) =>
      quadraticLearner({ center: Float32Array.of(position), schedule: { kind: 'constant', rate: 0 } }),
    attacks: new Map([
      [2, nosy],
      [4, nosy],
    ]),
  })
  // The gradients of members 2 and 4 at the model 0, and their models.
  assert.deepEqual([...seen].sort(), ['0 of 2: -2,-4', '0 of 2: 0,0', '1 of 2: -2,-4', '1 of 2: 0,0'])
})

function run(
  attacks: ReadonlyMap<number, ReturnType<typeof ownAdversary>>,
  options: Partial<SimulatedSwarmOptions> = {},
) {
  return runSimulatedSwarm({
    seed: 1,
    n: 5,
    f: 0,
    steps: 4,
    rule: parseRule('average'),
    modelRule: parseRule('average'),
    learner: () =>
      quadraticLearner({ center: Float32Array.of(1, 1), schedule: { kind: 'constant', rate: 0.2 } }),
    attacks,
    ...options,
  })
}

test('attackers with the same script share one run of it, and know the honest members', async () => {
  const runs: (readonly string[])[] = []
  const honest: (readonly string[])[] = []
  const noting: Script = async (world) => {
    runs.push(world.attackers.map(({ self }) => self))
    honest.push(world.honest)
    for await (const { attacker, tag, payload } of world.intents()) await attacker.publish(tag, payload)
  }
  const [both, alone] = [ownAdversary('both', noting), ownAdversary('alone', noting)]
  await run(
    new Map([
      [1, both],
      [2, alone],
      [4, both],
    ]),
  )
  assert.deepEqual(runs, [['p001', 'p004'], ['p002']])
  assert.deepEqual(honest, [
    ['p000', 'p003'],
    ['p000', 'p003'],
  ])
})

test('an error in a script ends the run, and its message names the script', async () => {
  const failing: Script = async ({ intents }) => {
    for await (const { attacker, tag, payload } of intents()) {
      if (tag.step === 2) throw new RangeError('no more lies')
      await attacker.publish(tag, payload)
    }
  }
  await assert.rejects(
    run(new Map([[4, ownAdversary('weak', failing)]])),
    (error: Error & { code?: string }) => {
      assert.equal(error.code, 'ATTACK_SCRIPT_FAILED')
      assert.match(error.message, /weak failed: no more lies/)
      return error.cause instanceof RangeError
    },
  )
})

test('an error that a script throws because its run ended is ignored', async () => {
  const { meshes } = swarm({ n: 2, seed: 1 })
  const over = new AbortController()
  const { signal } = over
  const late = ownAdversary('late', async (world) => {
    for await (const _ of world.intents());
    throw new Error('the mesh is closed')
  })
  const [attacker] = meshes
  assert.ok(attacker && late.script)
  const { done } = runScript(late.script, [attacker], { colluders: new Set([attacker.self]), signal })
  over.abort()
  await done
})

test('if members pull models, a script can answer each of them differently', async () => {
  const askers = new Set<string>()
  const lying: Script = async ({ intents }) => {
    for await (const { attacker, tag, payload, means } of intents()) {
      assert.equal(means, 'offered')
      const lie = new Uint8Array(new Float32Array(payload.slice().buffer).map(() => 1000).buffer)
      attacker.offer(tag, (asker) => {
        askers.add(asker)
        return asker === 'p000' ? lie : payload
      })
    }
  }
  const protocol = parseProtocol('rpel:pulls=4')
  const { models, blames } = await run(new Map([[4, ownAdversary('lying', lying)]]), { protocol })
  assert.deepEqual([...askers].sort(), ['p000', 'p001', 'p002', 'p003'])
  // Every member pulls from all others, so the forged model also reaches the others from the next step on.
  const far = [...models].filter(([, [x = 0]]) => x > 10).map(([position]) => position)
  assert.ok(far.includes(0), JSON.stringify([...models]))
  assert.deepEqual(blames, [])
})
