/** What a restart of more than f members costs without saved rounds, and which models and round numbers users see afterwards. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { conclusionLines } from '../../src/cli/shared/peer-lines.ts'
import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

const steps = 8
const quantised = maxExactParameters + 1

/** Runs a swarm in which f + 1 members are killed once they have reserved `round`, and return once it has stalled. */
async function restartIn(swarm: VirtualSwarm, round: number, settings: SwarmInput = {}): Promise<void> {
  const { f = 0 } = settings
  const machines = await swarm.gather({ n: 2, f, training: { steps }, ...settings })
  const away = machines.slice(-(f + 1))
  for (const { disk } of machines) disk.savesRounds = false
  for (const machine of machines) machine.gradientMs = 1000
  await swarm.until(() => away.every(({ life }) => life.gradients.length === round))
  for (const machine of away)
    machine.disk.beforeOperation = () => {
      const floor = `${machine.disk.backUp().get('floor.json')}`
      if (machine.lives.length === 1 && JSON.parse(floor).floor === round) machine.kill()
    }
  await swarm.until(() => away.every(({ life }) => life.outcome))
  // Without deadlines, a swarm reports no stall.
  if (settings.synchrony?.policy !== 'quorum') await swarm.until(() => swarm.at(0).status?.stalled)
  for (const machine of away) machine.start()
  await swarm.finish()
}

for (const [name, settings] of [
  ['f = 0', {}],
  ['f = 1', { n: 4, f: 1 }],
  ['the policy quorum', { synchrony: { policy: 'quorum' } }],
] as const)
  test(`after a restart, members evaluate the aggregate, and train on from it (${name})`, () =>
    simulateDaemons(1, async (swarm) => {
      const evaluated = new Map<unknown, Float32Array[]>()
      swarm.createLearner = () => {
        // Quantising all training so far would round 0.5 by 1/14, which is more than the members' optima differ.
        const pattern = [1, 0.5 + evaluated.size / 100]
        const center = Float32Array.from({ length: quantised }, (_, k) => pattern[k % 8] ?? 0.5)
        const inner = quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } })
        const models: Float32Array[] = []
        const learner = wrapLearner(inner, {
          async evaluate(options) {
            models.push(await inner.parameters())
            return inner.evaluate(options)
          },
        })
        evaluated.set(learner, models)
        return learner
      }
      await restartIn(swarm, 4, { ...settings, model: quantised, evaluation: { everySteps: 1 } })
      const [stayed = [], returned = []] = [0, -1].map((i) => evaluated.get(swarm.at(i).life.learner))
      assert.equal(returned.length, 5, 'the checkpoint, and rounds 5 to 8')
      // With f > 0, members may aggregate different updates.
      if (!('f' in settings)) assert.deepEqual(returned.slice(1), stayed.slice(-4))
      for (const { life } of swarm.machines) {
        const startOf = (round: number) => Number(life.gradients.find(({ step }) => step === round)?.model[2])
        const measured = Number(evaluated.get(life.learner)?.at(-4)?.[2])
        assert.equal(measured, startOf(6))
        assert.ok(Math.abs(measured - (startOf(5) + 0.5) / 2) < 0.02, 'round 5 has a large rounding error')
      }
    }))

for (const round of [3, 4, 7, 8])
  test(`with f = 0, a restart in round ${round} of ${steps} costs at most that round`, () =>
    simulateDaemons(1, async (swarm) => {
      await restartIn(swarm, round)
      assert.equal(swarm.at(1).life.gradients.length, Math.max(1, steps - round))
      for (const { status = assert.fail() } of swarm.machines) {
        const [done = ''] = conclusionLines({ ...status, seconds: 1, stepMs: [] })
        assert.match(
          done,
          round === steps ? /^done +8 rounds,/ : /^done +7 rounds, .*, 7 of 8 rounds on record$/,
        )
      }
      const { log } = swarm.at(0).life
      assert.equal(log.match(/DAEMON_STALLED/g)?.length, 1)
      assert.doesNotMatch(log, /continue in a new swarm/)
      for (const [text, step] of log.matchAll(/(?:Round|(?:at|from) (?:round|step)) (\d+)/g))
        assert.ok(Number(step) <= steps, text)
    }))
