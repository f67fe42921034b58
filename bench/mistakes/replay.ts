/** Gives the observations of one run to the daemon's findings. Training never reads a finding, so one run serves many. */
import { type RunFacts, StatusTracker } from '../../src/daemon/status/status-tracker.ts'
import { differenceOfMeans } from '../../src/data/compare-facts.ts'
import type { PublishedMetrics } from '../../src/peer/services/published-metrics.ts'
import type { Trace } from './swarm.ts'

export interface Conditions {
  /** Nobody publishes. */
  readonly isSilent?: boolean
  /** The daemon sees what a script shows it: no columns, and only the labels of the test samples. */
  readonly isScript?: boolean
  /** This site publishes these figures in place of its own. */
  readonly liar?: { readonly site: number; readonly fit?: number; readonly spread?: number }
}

export interface Found {
  readonly by: number
  readonly about: number
  readonly code: string
  readonly step: number
}

/** Returns every finding that an honest member ever shows. */
export function findingsOf(trace: Trace, { isSilent, isScript, liar }: Conditions = {}): Found[] {
  const { peers, swarm } = trace
  const inboxes = peers.map(() => new Map())
  const tell = (site: number, check: object) => {
    for (const inbox of isSilent ? [] : inboxes.toSpliced(site, 1)) inbox.set(peers[site], check)
  }
  if (liar) tell(liar.site, { ...liar, codes: [] })
  const found: Found[] = []
  const trackers = peers.map((peer, by) => {
    if (by === liar?.site || by === trace.run.attacker?.site) return undefined
    const published = { checks: inboxes[by], publishCheck: (check: object) => tell(by, check) }
    const tracker = new StatusTracker({ peer, swarm } as RunFacts, {
      ...{ addresses: () => [], bytes: () => ({ bytesIn: 0, bytesOut: 0 }), faults: () => [] },
      published: published as unknown as PublishedMetrics,
    })
    tracker.setMembers(peers.map((peer) => ({ peer, role: 'peer' })))
    tracker.findings.begin({
      judgesUpdates: trace.isScript,
      onChange(news) {
        const one = tracker.findings.all.find(({ message }) => message === news?.message)
        if (one) found.push({ by, about: peers.indexOf(one.about), code: one.code, step: tracker.step })
      },
    })
    const columns = isScript ? [] : (trace.columns[by] ?? [])
    tracker.findings.addDifferences(
      columns.flatMap(({ name, own, agreed }) => differenceOfMeans(name, own, agreed) ?? []),
    )
    return tracker
  })
  for (const one of trace.observations) {
    const tracker = trackers[one.site]
    if (tracker === undefined) continue
    if ('evaluation' in one) {
      const labelChecks = one.evaluation.labelChecks?.slice(0, isScript ? 1 : undefined) ?? []
      tracker.recordEvaluation(one.step, { ...one.evaluation, labelChecks })
    } else if ('held' in one)
      found.push({ by: one.site, about: one.site, code: 'DAEMON_TENSOR_HELD', step: tracker.step })
    else {
      tracker.setInfluenceSource(() => one.influences)
      tracker.recordStep(one.report, 0)
    }
  }
  for (const tracker of trackers) tracker?.findings.review()
  return found
}
