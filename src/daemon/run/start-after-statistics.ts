/**
 * The end of stage 3 for a script that asks for common statistics. The members agree on them in a mesh of their own, which
 * needs no model. The founder then signs its model, unless the swarm has one, and the scripts start with the statistics.
 */
import { createReadStream } from 'node:fs'
import { minimumOf } from '../../data/common/minimum-count.ts'
import { protocolId } from '../../gossip/wire.ts'
import type { FeatureStatistics } from '../../model/trainer/feature-statistics.ts'
import type { SwarmDocument } from '../../peer/membership/swarm-document.ts'
import { fileFetcher, fileProtocol, serveFiles } from '../../peer/services/member-files.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import { swarmUnder } from '../../settings/swarm-file/resize-swarm.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { silentLog } from '../../util/log.ts'
import type { AttendanceKeeper } from '../attendance/attendance-keeper.ts'
import { daemonError } from '../errors.ts'
import { settleStatistics, statisticsPath } from '../learner/script-statistics.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { RosterService } from '../membership/roster-service.ts'
import { checkSwarmBeforeStart } from '../start/check-settings.ts'
import { signModel, withDocument } from '../start/late-model.ts'
import { openMesh } from '../start/open-mesh.ts'
import { checkMachineBeforeStart } from '../start/preflight.ts'
import { type CheckedPeer, startLateScript } from '../start/settle-swarm.ts'
import type { SignedModel } from '../start/signed-model.ts'
import { writeMembership } from '../state/state-directory.ts'
import type { ControlSocket } from '../status/control-socket.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { trackPresence } from '../status/track-presence.ts'
import { repeatOnRosterChange } from './repeat-on-roster-change.ts'

interface WaitingMember extends CheckedPeer {
  readonly gathered: GatheredSwarm
  readonly tracker: StatusTracker
  readonly control: ControlSocket
  readonly rosters: RosterService
  readonly attendance: AttendanceKeeper | undefined
  readonly signedModel: SignedModel | undefined
  /** Called before the script starts. */
  readonly announce: () => Promise<void>
}

type Started = Pick<WaitingMember, 'peer' | 'swarm' | 'gathered'>

export async function startAfterStatistics(member: WaitingMember): Promise<Started> {
  const { peer, swarm, gathered, lacksStatistics } = member
  const { membership } = gathered
  acceptRosterVotes(member)
  member.tracker.enterPhase('loading', 'starting the trainer')
  const own = lacksStatistics
    ? (member.ownStatistics ?? (await peer.options.statisticsSteps?.readOwn({ ...swarm, membership })))
    : undefined

  // Slower members may need this one's messages and result, so the mesh stays open while the script starts.
  await using termCleanup = new Cleanup()
  const document = await repeatOnRosterChange({ peer, termCleanup }, () => agree(member, own, termCleanup))
  await member.announce()
  if (!isOutline(swarm.settings)) return { ...(await startLateScript(member, membership)), gathered }
  if (document === undefined) return keepDocument({ ...member, ...(await signModel(member, membership)) })

  const kept = await keepDocument({ ...member, swarm: withDocument(member, document) })
  return { ...kept, ...(await startLateScript(kept, kept.gathered.membership)) }
}

/** The members may have to replace one for which they wait. */
function acceptRosterVotes({ control, tracker, rosters }: WaitingMember): void {
  const reason = 'until its script has started, this member votes only on the members'
  const refuse = () => Promise.reject(daemonError({ code: 'DAEMON_BAD_CHANGE', reason }))
  control.acceptVotes({
    request: (change) => rosters.request(change),
    withdraw: (id) => rosters.withdraw(id),
    votePatience: refuse,
    voteRoundLimit: refuse,
    voteEnd: refuse,
  })
  tracker.setMemberSources({ roster: () => rosters.status(), ending: () => undefined, warnings: () => [] })
}

/** Stores the common statistics. Under an outline, then returns the complete document, unless this peer must sign it. */
async function agree(
  { peer, swarm: founded, gathered, tracker, rosters, attendance, signedModel }: WaitingMember,
  own: FeatureStatistics | undefined,
  cleanup: Cleanup,
): Promise<SwarmDocument | undefined> {
  const { options, data, faults, drops, log } = peer
  const { current: roster, outdated } = rosters
  const swarm = swarmUnder(founded, roster)
  const signal = AbortSignal.any([peer.signal, outdated])
  const host = await peer.openHost()

  await serveFiles(host, (name, start) => {
    if (name !== 'data-facts') throw new Error('this member has no model yet')
    return createReadStream(statisticsPath(data), { start })
  })
  cleanup.add(() => host.node.unhandle(protocolId(fileProtocol.name)))
  const network = { host, roster, swarm, addresses: gathered.addresses(), faults, drops, log }
  const mesh = await openMesh(
    { ...network, isForStatistics: true, times: undefined, scratch: undefined, onTooFarBehind() {} },
    cleanup,
  )
  tracker.setMembers(roster.members)
  trackPresence(tracker, mesh, { cleanup, signal })
  await attendance?.waitToStart(swarm, mesh.members, signal)

  tracker.enterPhase('loading', 'agreeing on the data')
  if (own !== undefined)
    await settleStatistics(mesh, own, {
      ...{ data, swarm, attendance, signal },
      isJavaScript: options.statisticsSteps?.isJavaScript === true,
      minimum: minimumOf(swarm.settings, options.minCount, log.warn),
      fetchFile: fileFetcher(host),
      onWaiting: (missing) => tracker.setWaitingFor(missing),
    })
  if (!isOutline(swarm.settings)) return undefined

  const { founder } = swarm.document
  if (founder !== host.self) {
    tracker.enterPhase('loading', "waiting for the founder's model")
    tracker.setWaitingFor([founder])
  }
  return signedModel?.receive(signal)
}

/** Stores and passes on the complete document, and repeats the checks that depend on the model. */
async function keepDocument({
  peer,
  swarm,
  gathered,
  tracker,
  signedModel,
}: WaitingMember): Promise<Started> {
  const { options, data, identity } = peer
  const { document } = swarm
  const membership = { ...gathered.membership, document }
  await writeMembership(data, membership)
  gathered.server.document = document
  signedModel?.publish(document)

  tracker.setFacts(checkSwarmBeforeStart(swarm, identity.peer, { ...options, log: silentLog }))
  options.onSettings?.(swarm.settings)
  await checkMachineBeforeStart(swarm, options)
  return {
    peer,
    swarm: swarm.membership ? { ...swarm, membership } : swarm,
    gathered: { ...gathered, membership },
  }
}
