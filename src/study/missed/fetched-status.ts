/** Gives a fetched run a last status, so that the tables, the dashboard and `medoid status` read it like any other run. */
import type { StoredRecord } from '../../daemon/run/stored-record.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import { statePath } from '../../daemon/state/state-files.ts'
import type { Member, PeerId } from '../../messaging/mesh.ts'
import { pointOf } from '../../results/dashboard/figures.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { attendanceOf } from '../../results/record/attendance.ts'
import { findVouchers } from '../../results/record/statement.ts'
import { safeMedian } from '../../results/record/witnesses.ts'
import { RunRecord } from '../../results/status/run-record.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { toHex } from '../../util/digest.ts'
import { runDatabasePath } from '../results/run-evidence.ts'
import type { SiteSummary } from './site-summary.ts'

export interface FetchedRun {
  readonly record: StoredRecord
  readonly summaries: ReadonlyMap<PeerId, SiteSummary>
  /** The digest of the model in the state directory. */
  readonly weights: string
}

export async function writeFetchedStatus(state: string, self: PeerId, fetched: FetchedRun): Promise<void> {
  const { lastStart } = await readRunState(state)
  const own = lastStart instanceof Error ? undefined : lastStart?.peer
  const status = {
    ...blankStatus(self, fetched.record),
    ...own?.status,
    ...finalStatus(state, self, fetched, own?.status),
  }
  const points = status.members.flatMap(({ peer, self, published }) =>
    published === undefined || self ? [] : pointOf(shortPeer(peer), published),
  )
  using database = new RunRecord(runDatabasePath(state))
  const run = database.begin({ swarm: status.swarm.id, name: status.swarm.name, settings: 'fetched' })
  const peer = { name: own?.name ?? shortPeer(self), status, isUnfinished: false }
  database.add(run, { state: { kind: 'swarm', peers: [peer] }, points })
  database.end(run)
}

/** The status of a member that has done nothing. */
function blankStatus(self: PeerId, { id, swarm: { settings, plan } }: StoredRecord) {
  const { name, n, f, model, agreement, training, membership } = settings
  const { protocol, profile, rule, modelRule } = agreement
  return {
    ...{ pid: 0, peer: self, names: membership.names, addresses: [], outsideProof: false },
    swarm: {
      ...{ id: id.swarm, name, n, f, steps: training.steps, model: `${model}`, servers: [], combines: [] },
      ...{ protocol, profile, rule, modelRule, evaluators: plan.evaluators && [...plan.evaluators] },
    },
    standing: 'this site did not take part in the run',
    times: { compute: 0, network: 0, rule: 0, waiting: 0 },
    ...{
      unprovenRounds: 0,
      fallbackRounds: 0,
      refusedSteps: 0,
      measuredAgreements: 0,
      unshrunkAgreements: 0,
    },
    ...{ faults: [], bytesIn: 0, bytesOut: 0, rssBytes: 0 },
  } satisfies Partial<DaemonStatus>
}

/** The part of the status that the record and the summaries decide. */
function finalStatus(
  state: string,
  self: PeerId,
  { record, summaries, weights }: FetchedRun,
  own: DaemonStatus | undefined,
) {
  const { swarm, history, statements, step, f } = record
  const { members, digest, majority, end } = history.current
  const spread = safeMedian(
    members.map(({ peer }) => summaries.get(peer)?.closingSpread),
    f,
  )
  const first = record.membership.signed.roster.members
  const without = (all: readonly Member[], others: readonly Member[]) =>
    all.map(({ peer }) => peer).filter((peer) => !others.some((other) => other.peer === peer))
  const changes = [
    ...without(first, members).map((peer) => ({ id: peer, out: peer })),
    ...without(members, first).map((peer) => ({ id: peer, in: peer })),
  ]
  const planned = swarm.settings.training.steps
  // A repetition of the last round has a number beyond the planned ones.
  const steps = Math.min(step, end ?? planned)
  return {
    ...{ phase: 'done' as const, step, waitingFor: [], stalled: false },
    doing: 'the result was fetched from other sites',
    swarm: { ...(own ?? blankStatus(self, record)).swarm, steps },
    members: members.map(({ peer, role }) => ({
      ...{ peer, role, self: peer === self, connected: false, lastHeardStep: 0, missed: 0 },
      name: swarm.settings.membership.names?.[peer],
      evaluatesOnly: swarm.plan.evaluators?.has(peer),
      isUnpublished: own?.members.find((one) => one.peer === peer)?.isUnpublished,
      // This site keeps the figures that it has received during the run.
      published: summaries.get(peer)?.measurement ?? own?.members.find((one) => one.peer === peer)?.published,
    })),
    roster: { digest: toHex(digest), needed: majority, changes, proposals: [], shares: {}, equivocators: [] },
    ending: end === undefined ? undefined : { voters: [], needed: majority, planned, step: end },
    model: spread === undefined ? undefined : { before: spread, rounds: 1, exchanges: [], unproven: 0 },
    attendance: attendanceOf(statements.values(), f),
    record: {
      path: statePath(state, 'record.json'),
      digest: weights,
      signers: findVouchers(weights, statements, members),
      needed: f + 1,
    },
  } satisfies Partial<DaemonStatus>
}
