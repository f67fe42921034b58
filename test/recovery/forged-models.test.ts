/** Whole daemons under LEARN name a member that forges its models, and no member whose model merely differs. */

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { attack as reverse } from '../../examples/tutorial/reverse.ts'
import { ownAttack } from '../../src/attack/own-attack.ts'
import { type Attack, parseAttack } from '../../src/attack/parse-attack.ts'
import { chunkBytes } from '../../src/gossip/chunks.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { pieceBytes } from '../../src/peer/limits/pulls.ts'
import { newSwarm, withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import { resolveSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import { seededRandom } from '../../src/util/prng.ts'
import { simulateDaemons, type VirtualSwarm } from '../virtual/swarm.ts'

interface Run {
  readonly dimension: number
  readonly steps: number
  readonly attack: Attack
  /** @default mda */
  readonly learn?: 'mda' | 'median'
  readonly set?: readonly string[]
}

// Other test files run in this process too, with the same peer ids.
afterEach(() => {
  delete process.env.MEDOID_REHEARSAL_ATTACKS
})

/** Starts five sites whose optima are about orthogonal, from a model of zeros. The last one attacks. */
async function startSites(swarm: VirtualSwarm, run: Run): Promise<void> {
  const { dimension, steps, attack, learn = 'mda', set = [] } = run
  const settings = ['n=5', 'f=1', `model=${dimension}`, `training.steps=${steps}`, ...set]
  const written = newSwarm(withFlagDefaults(settings, { learn, script: true }))
  // Only a plain swarm may have MDA on models.
  const resolved = resolveSwarm({ ...written.settings, defaults: 'plain' })
  for (let i = 0; i < 5; i++) await swarm.add()
  swarm.at(-1).attack = attack
  // As in a rehearsal, the honest members let an attack choose who hears it.
  if (attack.victims)
    process.env.MEDOID_REHEARSAL_ATTACKS = JSON.stringify({ [swarm.at(-1).id]: attack.text })

  const centers = swarm.machines.map((_, site) => {
    const random = seededRandom(site, 'optimum')
    return Float32Array.from({ length: dimension }, () => random.normal())
  })
  let center = new Float32Array(dimension)
  swarm.createLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.1 } })
  for (const [site, machine] of swarm.machines.entries()) {
    const start = machine.start.bind(machine)
    machine.start = (origin) => {
      center = centers[site] ?? assert.fail()
      start(origin)
    }
    machine.start(site === 0 ? { kind: 'found', swarm: resolved } : swarm.at(0).invitation)
    await setTimeout(100)
  }
}

const reversing = ownAttack({ name: 'reverse', create: reverse })
const inline = 100
const pulled = 20_000

const swarms: Readonly<Record<string, Pick<Run, 'dimension' | 'learn' | 'set'>>> = {
  'inline models': { dimension: inline },
  'outvoted models': { dimension: pulled },
  'MDA on outvoted models': { dimension: pulled, set: ['agreement.modelRule=mda'] },
  'the median and outvoted models': { dimension: pulled, learn: 'median' },
  'downloaded models': { dimension: pulled, set: ['agreement.boundedTraffic=false'] },
}

for (const [name, run] of Object.entries(swarms))
  test(`with ${name}, each honest member names the tutorial's attacker within ten rounds`, () =>
    simulateDaemons(1, async (swarm) => {
      await startSites(swarm, { ...run, steps: 10, attack: reversing })
      await swarm.finish()

      const attacker = swarm.at(-1).id
      for (const { life, status } of swarm.honest) {
        const named = status?.warnings?.filter(({ code }) => code === 'FINDING_FORGED_MODEL')
        assert.deepEqual(
          named?.map(({ about }) => about),
          [attacker],
        )
        assert.match(
          life.log,
          new RegExp(`FINDING_FORGED_MODEL The member ${attacker} .* vote to replace it`),
        )
      }
    }))

test('of an outvoted model with three chunks, a member downloads one chunk twice', () =>
  simulateDaemons(1, async (swarm) => {
    const dimension = (3 * chunkBytes) / 4
    await startSites(swarm, { dimension, steps: 9, attack: reversing, set: ['agreement.gradientBits=1'] })
    const [observer, honest, attacker] = [swarm.at(0), swarm.at(1), swarm.at(-1)]
    let extraBytes = 0
    // Both members send the observer their gradients.
    swarm.network.onBulk = (from, to, bytes) => {
      if (to === observer && from === attacker) extraBytes += bytes
      if (to === observer && from === honest) extraBytes -= bytes
    }
    await swarm.until(() => observer.life.log.includes('FINDING_FORGED_MODEL'))

    assert.ok(
      extraBytes > chunkBytes && extraBytes < 2 * (chunkBytes + 2 * pieceBytes),
      `${extraBytes} bytes`,
    )
  }))

for (const seed of [1, 2, 3])
  test(`no honest member is named among victims, restarts and late members (seed ${seed})`, () =>
    simulateDaemons(seed, async (swarm) => {
      const { random } = swarm
      const pattern = `skip=${random.below(4)},model=${random.below(2)},turn=${random.below(2) * 7}`
      await startSites(swarm, {
        dimension: seed % 2 ? inline : pulled,
        steps: 40,
        attack: parseAttack(`selective:${pattern}`),
        learn: seed % 3 ? 'mda' : 'median',
        set: ['synchrony.roundLimitMs=2000', `agreement.modelRule=${seed % 6 < 3 ? 'trmean' : 'mda'}`],
      })
      const anyHonest = () => swarm.at(random.below(4))
      const reach = (step: number) =>
        swarm.until(() => swarm.honest.some((one) => one.step >= step), 3_600_000)

      for (const step of [5, 25]) {
        await reach(step + random.below(4))
        const restarted = anyHonest()
        restarted.kill()
        await setTimeout(random.below(20_000))
        restarted.start()

        await reach(step + 8)
        const late = anyHonest()
        late.gradientMs = 15_000
        await reach(step + 11)
        late.gradientMs = 80
      }
      await swarm.finish(swarm.honest, 3_600_000)

      const logs = swarm.honest.flatMap(({ lives }) => lives.map(({ log }) => log)).join('')
      const named = new Set(logs.matchAll(/FINDING_\w+ The member (\w+)/g).map(([, member]) => member))
      named.delete(swarm.at(-1).id)
      assert.deepEqual([...named], [])
    }))
