/** LEARN under a round limit, against attackers that choose who gets their vectors. src/messaging/waiting/README.md has the claims. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LearnOptions } from '../../../src/agreement/learn.ts'
import { roundsPerStep } from '../../../src/agreement/profile.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm, type SimulatedSwarmOptions } from '../../../src/lab/runs/simulated-swarm.ts'
import { constant, uniform } from '../../../src/lab/simulator/links.ts'
import { simLimits } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { synchronousWait } from '../../../src/messaging/exchange.ts'
import type { Mesh, Tag } from '../../../src/messaging/mesh.ts'
import { exchangeTimes } from '../../../src/messaging/waiting/wait-times.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { timedLearn } from '../../../src/protocols/timed-learn.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { swarm } from '../lab/simulator/small-swarm.ts'

const attackedSteps = 4
const limitMs = 600_000
const rule = parseRule('trmean')

interface Run extends Pick<LearnOptions, 'f' | 'profile' | 'halvings'> {
  readonly seed: number
  /** @default 3f + 1 */
  readonly n?: number
  /** The number of first steps in which all train in no time, and the attackers reach all. @default 0 */
  readonly quickSteps?: number
  readonly deadlineMs: number | 'auto'
  readonly roundLimitMs: number | undefined
  /** The value in the attackers' vectors. @default 0 */
  readonly forged?: number
  /** The chance that an attacker's vector reaches a member. Nobody relays it, so the others wait in vain. */
  readonly reach: number
}

/** Attackers send all their vectors at the start. Returns how many honest vectors were missed, and the duration. */
async function play({ seed, deadlineMs, roundLimitMs, forged = 0, reach, quickSteps = 0, ...options }: Run) {
  const { f, n = 3 * f + 1 } = options
  const steps = quickSteps + attackedSteps
  const random = seededRandom(seed, 'timed learn')
  const settings = { deadlineMs, roundLimitMs, missLimit: 2 }
  const times = exchangeTimes(settings, { n, modelBytes: 4 })
  const latency = uniform(1, roundLimitMs === undefined ? 10 : times.messageMs - 1)
  const { clock, meshes } = swarm({
    n,
    seed,
    latency,
    limits: { ...simLimits, window: steps },
    forwards: () => false,
  })
  const honest = meshes.slice(f)
  const rounds = roundsPerStep(options, rule, rule, { n, f, late: 0, policy: 'synchronous' })
  const tagsOf = (step: number, phase: string, length: number): Tag[] =>
    Array.from({ length }, (_, round) => ({ step, phase, kind: 'value', round }))
  const tags = Array.from({ length: steps }, (_, i) => [
    ...tagsOf(i + 1, 'gradient', rounds.gradient(i + 1)),
    ...tagsOf(i + 1, 'model', rounds.model),
  ]).flat()
  const attack = async (mesh: Mesh) => {
    for (const tag of tags) {
      const to = honest
        .filter(() => tag.step <= quickSteps || random.uniform() < reach)
        .map(({ self }) => self)
      await mesh.publish(tag, f32(1).encode(Float32Array.of(forged)), { to })
    }
  }

  let missed = 0
  /** When the last honest member has ended each step. */
  const ends = [0]
  const learn = async (mesh: Mesh, position: number) => {
    const learner = quadraticLearner({
      center: Float32Array.of(position),
      schedule: { kind: 'constant', rate: 0.1 },
    })
    // Virtual time stands still in a gradient, so the time of each training passes just before it.
    const train = (step: number) =>
      mesh.clock.sleep(step > quickSteps && (position === 0 || random.below(4) === 0) ? limitMs : 1)
    const wait = synchronousWait(settings, { f, canAdapt: true })
    const { signal } = new AbortController()
    // The reports then count only honest members as late.
    const isAbsent = (peer: string) => !honest.some(({ self }) => self === peer)
    const run = { ...options, steps, late: 0, rule, modelRule: rule, wait, isAbsent, signal }
    // This lets members start a whole limit apart. Only a second exchange aligns their deadlines again.
    if (tags.length > steps) await train(1)
    for await (const { step, gradient, model } of timedLearn(mesh, learner, run)) {
      for (const { late } of [...(gradient?.exchanges ?? []), ...(model?.exchanges ?? [])]) missed += late
      ends[step] = clock.now()
      if (step < steps) await train(step + 1)
    }
  }
  await clock.until(Promise.all([...meshes.slice(0, f).map(attack), ...honest.map(learn)]))
  const played = ends.slice(1).map((end, i) => ({
    ms: end - Number(ends[i]),
    laterExchanges: tags.filter(({ step }) => step === i + 1).length - 1,
  }))
  return { missed, ms: clock.now(), times, played, laterExchanges: tags.length - steps }
}

const usual: Run = {
  seed: 1,
  f: 1,
  profile: 'practical',
  deadlineMs: 'auto',
  roundLimitMs: limitMs,
  reach: 1,
}

/** Four members would need two exchanges. */
const singleExchange: Partial<Run> = { n: 6, profile: 'proven', halvings: 0 }

const variants: Record<string, Partial<Run>> = {
  'one attacker': {},
  'two attackers and a fixed deadline': { f: 2, deadlineMs: 60_000 },
  'several exchanges of gradients': { profile: 'proven' },
  'one exchange in a step': singleExchange,
  'one exchange in a step, after unused limits': { ...singleExchange, quickSteps: 3 },
}

for (const [name, variant] of Object.entries(variants))
  test(`no honest vector is missed within the limit, and no round takes much longer: ${name}`, async () => {
    for (let seed = 1; seed <= (process.env.FULL ? 2_000 : 15); seed++) {
      const reach = (seed % 5) / 4
      const { missed, ms, times, played, laterExchanges } = await play({ ...usual, ...variant, seed, reach })
      assert.equal(missed, 0, `seed ${seed}`)
      const { messageMs, updatesMs, modelsMs } = times
      const boundMs =
        played.length * (updatesMs + limitMs + 5 * messageMs) + updatesMs + laterExchanges * modelsMs
      // A member's timetable begins after its first training here.
      assert.ok(ms <= limitMs + boundMs, `seed ${seed} took ${ms} ms`)

      for (const [i, step] of played.entries()) {
        assert.equal(step.laterExchanges === 0, variant.halvings === 0)
        // Without an earlier timetable, the limit can count from the end of a training.
        const earlier = played[i - 1]?.laterExchanges ?? 0
        const startMs = earlier === 0 ? limitMs : earlier * modelsMs
        const exchangesMs =
          step.laterExchanges === 0 ? 0 : updatesMs + messageMs + step.laterExchanges * modelsMs
        const stepBoundMs = startMs + limitMs + 7 * messageMs + exchangesMs
        assert.ok(step.ms <= stepBoundMs, `seed ${seed}: step ${i + 1} took ${step.ms} ms`)
      }
    }
  })

test('without a limit, an attacker that answers early shuts the slow member out', async () => {
  assert.ok((await play({ ...usual, roundLimitMs: undefined })).missed > 0)
})

test('nobody waits for a member that has sent an invalid vector', async () => {
  const { ms, times } = await play({ ...usual, forged: Number.NaN })
  assert.ok(ms <= attackedSteps * (limitMs + 2 * times.messageMs), `${ms} ms`)
})

const simulate = (changes: Partial<SimulatedSwarmOptions>) =>
  runSimulatedSwarm({
    ...{ seed: 1, n: 4, f: 1, steps: 10, rule, modelRule: rule, deadlineMs: 'auto', roundLimitMs: limitMs },
    learner: (position) =>
      quadraticLearner({ center: Float32Array.of(position), schedule: { kind: 'constant', rate: 0.1 } }),
    ...changes,
  })

test('the simulator waits for a slow member only under a limit, and not for a crashed one in every round', async () => {
  const slow = {
    workMs: (position: number) => constant(position === 0 ? 8_000 : 10),
    attacks: new Map([[3, parseAttack('delay:ms=1')]]),
  }
  assert.equal((await simulate(slow)).unprovenRounds, 0)
  assert.ok((await simulate({ ...slow, roundLimitMs: undefined, steps: 3 })).unprovenRounds > 0)

  for (const backAtMs of [undefined, 700]) {
    const { steps, virtualMs } = await simulate({ crashes: [{ members: [3], atMs: 500, backAtMs }] })
    assert.equal(steps, 10)
    assert.ok(virtualMs < limitMs, `${virtualMs} ms`)
  }
})
