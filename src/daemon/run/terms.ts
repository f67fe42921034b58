/**
 * Stage 4 of a daemon. Each roster has its own mesh. When the roster changes, the member closes the old mesh and joins
 * the new one as if returning from an absence. It keeps its connections, its learner and its model.
 */

import type { Mesh } from '../../messaging/mesh.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { swarmUnder } from '../../settings/swarm-file/resize-swarm.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { silentLog } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { sharesHonestView } from '../learner/honest-view.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { checkBeforeStart } from '../start/check-settings.ts'
import { openMesh } from '../start/open-mesh.ts'
import { QuorumMonitor } from '../status/quorum.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { trackPresence } from '../status/track-presence.ts'
import { swarmTimes } from '../waiting/swarm-times.ts'
import type { MemberRun, Term } from './open-run.ts'

/** Opens the mesh of the current roster. A run that may start without absent members first waits a while for them. */
export async function dialMembers(run: MemberRun): Promise<Term> {
  const term = await openTerm(run)
  run.term = term
  await run.attendance?.waitToStart(term.swarm, term.mesh.members, term.lifetime.signal)
  return term
}

async function openTerm(run: MemberRun): Promise<Term> {
  const { peer, tracker, rosters, memory, scratch, termCleanup: cleanup } = run
  const { current: roster, outdated } = rosters
  const swarm = swarmUnder(run.swarm, roster)

  tracker.setMembers(roster.members)
  // The majority has decided on this roster, so this peer's own `outsideProof` does not count.
  const shown = tracker.status().swarm
  if (swarm.settings.n !== shown.n || swarm.settings.training.steps !== shown.steps)
    tracker.setFacts(checkBeforeStart(swarm, peer.identity.peer, { ...peer.options, outsideProof: true }))

  const mesh = await openMesh(
    {
      host: await peer.openHost(),
      roster,
      swarm,
      times: swarmTimes(swarm),
      memory,
      scratch,
      faults: peer.faults,
      drops: peer.drops,
      log: peer.log,
      addresses: run.addresses(),
      ...(peer.options.attack !== undefined && {
        attacker: peer.identity.peer,
        sharesHonestView: sharesHonestView(peer.options.attack.kind, scratch),
      }),
      onTooFarBehind(theirStep) {
        // If the protocol lets members return, `learnWithRecovery` brings this peer back. Otherwise the run
        // fails.
        if (canReturn(swarm)) return
        const { window } = swarm
        peer.fail(daemonError({ code: 'DAEMON_TOO_FAR_BEHIND', step: tracker.step + 1, window, theirStep }))
      },
    },
    cleanup,
  )

  tracker.setDatagramSource(() => mesh.datagrams())
  rosters.setEvidenceSource(roster, () => mesh.evidence())
  watchPresence(peer, swarm, tracker, mesh, cleanup)
  return { roster, swarm, mesh, lifetime: { cleanup, signal: AbortSignal.any([peer.signal, outdated]) } }
}

/** Tells the status tracker which members are connected, until the roster changes or the run ends. */
function watchPresence(
  { log, signal }: MemberRun['peer'],
  swarm: KnownSwarm,
  tracker: StatusTracker,
  mesh: Mesh,
  cleanup: Cleanup,
): void {
  const { standing, outsideProof, quorum } = tracker.status()
  tracker.setQuorumMonitor(
    new QuorumMonitor({
      members: mesh.members,
      maxAbsent: maxAttackersByRole(swarm.protocol, swarm.settings.f),
      standing,
      lapses: quorum?.lapses,
      // Outside the proof there is no guarantee to lose, so do not log a lost quorum.
      log: outsideProof ? silentLog : log,
    }),
  )

  trackPresence(tracker, mesh, { cleanup, signal })
}
