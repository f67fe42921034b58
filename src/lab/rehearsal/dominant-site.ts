/**
 * Advice for a swarm in which one site has most of the data. A script takes more steps a round at that site. FedAvg
 * follows its long update, whereas a robust rule must cap it. bench/fedavg/README.md has the measurement.
 */
import type { DaemonStatus } from '../../results/status/status.ts'
import type { MemberReport } from './report.ts'

/** From here on, the cap of a third removes about half of a site's weight. */
const dominantShare = 0.6

/**
 * @param peers the members of a rehearsal of a script
 * @param claims their sizes, as an honest member has received them
 */
export function dominantSiteAdvice(
  f: number,
  peers: readonly Pick<MemberReport, 'peer' | 'honest'>[],
  claims: readonly Pick<DaemonStatus['members'][number], 'peer' | 'size'>[],
): string[] {
  const sizes = peers.map(({ peer }) => claims.find((claim) => claim.peer === peer)?.size ?? 0)
  // With f = 0 nothing is capped. A size of 0 is unknown.
  if (f === 0 || sizes.includes(0)) return []
  const largest = Math.max(...sizes)
  const share = largest / sizes.reduce((sum, size) => sum + size, 0)
  const site = sizes.indexOf(largest)
  if (share < dominantShare || !peers[site]?.honest) return []
  return [
    `advice: member ${site + 1} has ${Math.round(100 * share)} % of the samples. The rule limits each site's influence, so the model may learn more slowly than under FedAvg. If it was still improving, try two to four times as many rounds (training.steps).`,
  ]
}
