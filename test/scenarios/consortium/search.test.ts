import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertAllCount, checkClaims } from './claims.ts'
import { drawConsortium, featuresOf } from './draw-consortium.ts'
import { playInSimulator } from './in-simulator.ts'
import { searchConsortium } from './search.ts'

const seeds = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

test('the claims on waiting hold for random consortia in the simulator, and each of them applies', async () => {
  const seen = new Set<string>()
  for (const seed of seeds(40)) {
    const again = `LOG=1 npm run life-cycle:daemons -- --schedules 1 --seed ${seed} --protocol simulated-consortium`
    const { counts } = await searchConsortium(seed, 'simulator').catch((cause) => {
      throw new Error(`again: ${again}`, { cause })
    })
    for (const name of Object.keys(counts)) seen.add(name)
  }
  for (const check of [
    'rounds under claim 1',
    'rounds under claim 2',
    'rounds under claim 3',
    'rounds stretched to the limit',
    'rounds without a wait',
    'agreements on different models',
  ])
    assert.ok(seen.has(`checked: ${check}`), check)
})

test('daemons meet every kind of consortium that the simulator does, and also restarts', () => {
  const [simulated, real] = (['simulator', 'daemons'] as const).map((level) =>
    seeds(500).flatMap((seed) => featuresOf(drawConsortium(seed, level))),
  )
  assert.deepEqual(new Set(real), new Set(simulated).add('drawn: restart'))
})

test('a commitment that waits behind relayed models can be left out, so no claim covers its round', async () => {
  const log = await playInSimulator(drawConsortium(1947, 'simulator'))
  assert.throws(() => assertAllCount(log, 6, 'claim 1'), /m0 lacks the update of m3/)
  assert.ok(log.congestedRounds.has(6))
  assert.ok(checkClaims(log).includes('checked: rounds under claim 1'))
})
