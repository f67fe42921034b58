/** One schedule of the search for broken claims on waiting and on returns. */
import { checkAttendance } from './attendance.ts'
import { checkClaims } from './claims.ts'
import type { Consortium } from './consortium.ts'
import { drawConsortium, featuresOf, type Level } from './draw-consortium.ts'
import { drawReturn } from './draw-return.ts'
import { playInSimulator } from './in-simulator.ts'
import { checkNaming, drawFraming } from './naming.ts'
import { type PlayOptions, playOnDaemons } from './on-daemons.ts'
import { checkReturns } from './returns.ts'

function draw(seed: number, level: Level | 'returns'): Consortium {
  if (level === 'returns' || (level === 'daemons' && seed % 3 === 0)) return drawReturn(seed)
  return level === 'daemons' && seed % 12 === 8 ? drawFraming(seed) : drawConsortium(seed, level)
}

/** Returns how often each feature was drawn, and each claim was checked. Rejects if a claim is broken. */
export async function searchConsortium(seed: number, level: Level | 'returns', options?: PlayOptions) {
  const consortium = draw(seed, level)
  if (process.env.LOG) console.log(JSON.stringify(consortium))
  const run = level === 'simulator' ? undefined : await playOnDaemons(consortium, options)
  const { log, swarm } = run ?? { log: await playInSimulator(consortium), swarm: undefined }
  const names = [...featuresOf(consortium), ...(run ? await checkReturns(run) : []), ...checkClaims(log)]
  if (swarm?.honest.some(({ lives }) => lives.at(-1)?.readStatus?.().faults.length))
    names.push(`blamed: attacker ${consortium.attackers}`)
  names.push(...checkAttendance(log), ...(run ? checkNaming(run) : []))
  const counts: Record<string, number> = {}
  for (const name of names) counts[name] = (counts[name] ?? 0) + 1
  return { counts, fingerprint: swarm?.network.fingerprint ?? log.clock.now() }
}
