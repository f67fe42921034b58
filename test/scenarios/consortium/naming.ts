/** Checks whom the findings about norms name, and draws consortia whose attacker tries to get an honest site named. */
import assert from 'node:assert/strict'
import { seededRandom } from '../../../src/util/prng.ts'
import { type Consortium, type Site, sitesWith } from './consortium.ts'
import { pickFrom } from './draw-consortium.ts'
import type { PlayedRun } from './on-daemons.ts'

/** So low that no site converges. An honest update's norm then stays proportional to the site's size. */
const ratePerSample = 1e-6

export function drawFraming(seed: number): Consortium {
  const random = seededRandom(seed, 'framing')
  const largest = pickFrom(random, [500, 4_000, 4_000])
  const sizes = [100, pickFrom(random, [100, 100, largest]), largest]
  const honest = sizes.map(
    (size): Site => ({ role: 'trainer', trainingMs: 200, size, rate: size * ratePerSample }),
  )
  const lie = pickFrom(random, [
    { size: 2 ** 31, rate: ratePerSample },
    { size: 1, rate: 10 * largest * ratePerSample },
  ])
  const sites: Site[] = [...honest, { role: 'attacker', trainingMs: 200, ...lie }]
  return { seed, sites, f: 1, rounds: 11, dimension: 24, accidents: [], attackers: 'framer' }
}

/** Returns a name for each check that applied. It reads the logs, which also have the withdrawn findings. */
export function checkNaming({ log, swarm }: PlayedRun): string[] {
  const { consortium, peers } = log
  const honest = sitesWith(consortium, 'trainer', 'evaluator')
  const hasFramer = consortium.attackers === 'framer'
  for (const observer of honest) {
    const findings = swarm
      .at(observer)
      .lives.flatMap((life) => life.log.split('\n'))
      .filter((line) => /FINDING_(OVERSIZED|UPDATES)/.test(line))
    const about = (site: number) =>
      findings.find((line) => line.includes(site === observer ? 'This member' : `${peers[site]}`))
    for (const site of honest)
      assert.ok(!about(site), `naming: m${observer} names the honest m${site}: ${about(site)}`)
    for (const site of hasFramer ? sitesWith(consortium, 'attacker') : [])
      assert.ok(about(site), `naming: m${observer} does not name the attacker m${site}`)
  }
  return ['checked: no honest member is named', ...(hasFramer ? ['checked: the attacker is named'] : [])]
}
