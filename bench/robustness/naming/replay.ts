/** Passes recorded rounds to the daemon's own status tracker. Training never reads a finding, so this changes no run. */
import type { ExchangeReport, StepReport } from '../../../src/agreement/step-report.ts'
import { type RunFacts, StatusTracker } from '../../../src/daemon/status/status-tracker.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import type { ObservedRound } from '../round-recorder.ts'

export interface ReplayedSwarm {
  readonly n: number
  readonly f: number
  readonly rule: string
  readonly isScript: boolean
}

export interface NamedSite {
  readonly site: number
  readonly code: string
  /** The first round after which the finding stood. */
  readonly step: number
}

/** Returns every finding that the first site ever shows, also if it withdraws it later. */
export function replayFindings(
  rounds: readonly ObservedRound[],
  { n, f, rule, isScript }: ReplayedSwarm,
): NamedSite[] {
  const peers = Array.from({ length: n }, (_, site) => memberName(site, n))
  const tracker = new StatusTracker({ peer: peers[0], swarm: { f, rule } } as RunFacts, {
    addresses: () => [],
    bytes: () => ({ bytesIn: 0, bytesOut: 0 }),
    faults: () => [],
  })
  tracker.setMembers(peers.map((peer) => ({ peer, role: 'peer' })))
  tracker.findings.begin({ judgesUpdates: isScript })
  const named = new Map<string, NamedSite>()
  const exchanges: readonly ExchangeReport[] = []
  for (const { step, influences, ...exchange } of rounds) {
    const gradient = { ...exchange, exchanges, after: new Float32Array() }
    const times = { computeMs: 0, exchangeMs: 0, ruleMs: 0 }
    tracker.setInfluenceSource(() => influences)
    tracker.recordStep({ step, gradient, model: undefined, times } as StepReport, 0)
    for (const { about, code } of tracker.findings.all) {
      const key = `${about} ${code}`
      if (!named.has(key)) named.set(key, { site: peers.indexOf(about), code, step })
    }
  }
  return [...named.values()]
}
