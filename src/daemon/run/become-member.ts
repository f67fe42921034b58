/**
 * Stage 3 of a daemon: gets the roster, and opens what its members tell each other beside the rounds. A restarted
 * member, the founder too, reads the roster from its state directory, and waits for nobody.
 */

import { isLargeSwarm } from '../../messaging/relay-times.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { watchDuplicateKeys } from '../../peer/membership/duplicate-key.ts'
import { watchWireVersions } from '../../peer/membership/wire-versions.ts'
import { allowsAbsence } from '../../settings/swarm-file/absent-members.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import { canChangeRoster } from '../../settings/swarm-file/resize-swarm.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { type AttendanceKeeper, openAttendance } from '../attendance/attendance-keeper.ts'
import { daemonError } from '../errors.ts'
import { compareStatedFacts } from '../learner/compare-stated-facts.ts'
import { type OwnFirstModel, openOwnFirstModel } from '../learner/own-first-model.ts'
import type { MemberPrivacy } from '../learner/private-run.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { type GatheredSwarm, gatherMembers } from '../membership/gather-members.ts'
import { RosterService } from '../membership/roster-service.ts'
import { ScriptPartitions } from '../membership/script-partitions.ts'
import { logCompleteSwarm } from '../membership/show-members.ts'
import { warnBeforeAdmission } from '../start/check-settings.ts'
import { admissionFault, type PeerContext } from '../start/open-peer.ts'
import { openPrivacy } from '../start/open-privacy.ts'
import { openStatus, scriptOf } from '../start/open-status.ts'
import { type CheckedPeer, startLateScript } from '../start/settle-swarm.ts'
import { openSignedModel } from '../start/signed-model.ts'
import type { BestRound } from '../state/best-round.ts'
import { writeChanges } from '../state/state-directory.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { announceReturn, type ReturnAnnouncement } from './announce-return.ts'
import { limitOldGeneration, limitYoungGeneration } from './heap-growth.ts'
import { type Ending, openEnding } from './open-ending.ts'
import { openFindings } from './open-findings.ts'
import { hasLargeModel } from './open-memory.ts'
import { openNotes } from './open-notes.ts'
import type { MemberWaiting } from './open-waiting.ts'
import { warningsOfRun } from './run-warnings.ts'
import { startAfterStatistics } from './start-after-statistics.ts'

/** A peer that has become a member. */
export interface AdmittedPeer extends GatheredSwarm {
  readonly peer: PeerContext
  /** The swarm as its founder described it. */
  readonly swarm: KnownSwarm
  readonly tracker: StatusTracker
  readonly rosters: RosterService
  readonly privacy: MemberPrivacy | undefined
  readonly waiting: MemberWaiting
  readonly ending: Ending
  /** Undefined if the run needs all members to start. */
  readonly attendance: AttendanceKeeper | undefined
  readonly best: BestRound | undefined
  readonly ownFirstModel: OwnFirstModel | undefined
  /** Later stages add to these warnings, which the status and the final report repeat. */
  readonly warnings: CodedError[]
}

export async function becomeMember(
  checked: CheckedPeer,
  ofReturn: ReturnAnnouncement | undefined,
): Promise<AdmittedPeer> {
  const { best, dataWarnings, awaitsScript, lacksStatistics } = checked
  let { peer, swarm } = checked

  const privacy = await openPrivacy(peer, swarm)
  const { tracker, control } = await openStatus(checked, privacy)
  warnBeforeAdmission(peer, swarm)
  const ownFirstModel = await openOwnFirstModel(peer, swarm)

  let gathered = await admitMembers(peer, swarm, tracker, ownFirstModel)
  const rosters = await openRosters(peer, swarm, gathered)
  const attendance = await openAttendance({ ...gathered, peer, swarm, tracker }, await peer.openHost())
  const signedModel = await openSignedModel(peer, swarm, gathered.history)

  // The others wait for a script that starts now as for that of a member that returns.
  let announcement = ofReturn
  const announce = async () => {
    announcement ??= await announceReturn(peer, { ...checked.swarm, membership: gathered.membership })
    tracker.enterPhase('loading', 'starting the trainer')
  }
  if (lacksStatistics || isOutline(swarm.settings)) {
    const member = { ...checked, gathered, tracker, control, rosters, attendance, signedModel, announce }
    ;({ peer, swarm, gathered } = await startAfterStatistics(member))
  } else if (awaitsScript) {
    await announce()
    ;({ peer, swarm } = await startLateScript(checked, gathered.membership))
  }
  tracker.script = scriptOf(peer.options)
  limitHeap(swarm, peer.cleanup)
  await compareStatedFacts(await peer.openHost(), swarm.settings, peer.options.learner)
  const ending = await openEnding(peer, swarm, rosters, gathered)

  const partitions =
    peer.options.learner instanceof Trainer
      ? new ScriptPartitions(peer.identity.peer, swarm.settings, gathered, peer.log)
      : undefined

  // The announcement and the notes answer the same calls, and a host takes only one handler for each.
  await announcement?.handOver()
  const { waiting, voteEnd } = await openNotes(peer, swarm, gathered, tracker, {
    ending,
    partitions,
    finished: announcement?.finished,
  })
  control.acceptVotes({
    request: (change) => rosters.request(change),
    withdraw: (id) => rosters.withdraw(id),
    votePatience: (voteMs) => waiting.vote({ voteMs }),
    voteRoundLimit: (limitVoteMs) => waiting.vote({ limitVoteMs }),
    voteEnd,
  })

  await openFindings(peer, tracker.findings, rosters, {
    run: gathered.membership.signed.roster.run,
    previousRun: swarm.settings.continues?.run,
    hasLeftStoredRun: swarm.isContinuing === true,
  })
  const warnings: CodedError[] = []
  tracker.setMemberSources({
    roster() {
      const roster = rosters.status()
      return roster && partitions ? { ...roster, partitions: partitions.all } : roster
    },
    ending: ending.status,
    warnings: () =>
      warningsOfRun(peer, swarm, tracker, [
        ...dataWarnings,
        ...waiting.warnings,
        ...(ownFirstModel?.warnings ?? []),
        ...(partitions?.warnings ?? []),
        ...warnings,
      ]),
  })

  return {
    ...gathered,
    peer,
    swarm,
    tracker,
    rosters,
    privacy,
    waiting,
    ending,
    attendance,
    best,
    ownFirstModel,
    warnings,
  }
}

function limitHeap(swarm: KnownSwarm, cleanup: Cleanup): void {
  if (!isLargeSwarm(swarm.settings.n) && !hasLargeModel(swarm)) return
  cleanup.add(limitYoungGeneration())
  if (!hasLargeModel(swarm)) cleanup.add(limitOldGeneration())
}

async function admitMembers(
  peer: PeerContext,
  swarm: KnownSwarm,
  tracker: StatusTracker,
  ownFirstModel: OwnFirstModel | undefined,
): Promise<GatheredSwarm> {
  const { options, data, identity, log, faults, cleanup, signal } = peer
  const { origin } = options

  const host = await peer.openHost()
  const gathered = await gatherMembers({
    swarm,
    data,
    identity,
    log,
    signal,
    name: options.name,
    names: peer.names,
    host,
    ...(origin.kind === 'join' ? { address: origin.address } : {}),
    onPresent: (present, absent) => tracker.setGathered(present, absent),
    onProblem: (problem) => faults.add(admissionFault(problem)),
    onLostRoster: ownFirstModel && (() => ownFirstModel.forget()),
  })
  cleanup.add(() => gathered.server.close())
  await watchWireVersions(peer, host, gathered.history)

  const { members } = gathered.history.current
  tracker.setMembers(members)
  // Otherwise the roster may have absent members, for which `dialMembers` waits.
  if (!allowsAbsence(swarm)) logCompleteSwarm(log, members, tracker.role)
  return gathered
}

/**
 * Starts the service that tracks roster changes and lets the current members connect. Ends the run with an error if
 * this peer is removed, or if another process uses its key.
 */
async function openRosters(
  peer: PeerContext,
  swarm: KnownSwarm,
  { membership, history, requests }: GatheredSwarm,
): Promise<RosterService> {
  const { data, log, cleanup, fail } = peer
  const host = await peer.openHost()

  if (canChangeRoster(swarm)) peer.expectRosterChanges()
  const rosters = new RosterService({
    host,
    swarm,
    history,
    requests,
    log,
    store: (state) => writeChanges(data, { run: membership.signed.roster.run, ...state }),
    onRemoved: (successor) => fail(daemonError({ code: 'DAEMON_REMOVED', data, successor })),
  })
  cleanup.add(() => rosters.close())
  await rosters.open()

  const end = new AbortController()
  cleanup.add(() => end.abort())
  await watchDuplicateKeys(host, {
    maxAttackers: () => history.current.f,
    onDuplicate: () => fail(daemonError({ code: 'DAEMON_KEY_IN_USE', self: host.self })),
    signal: end.signal,
  })
  return rosters
}
