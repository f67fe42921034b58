/**
 * The daemon: one peer of one swarm, from reading its key to saving the trained model. The numbers are the stages of
 * "The life of a daemon" in src/README.md. A restarted peer goes through the same stages, and each takes from the state
 * directory what an earlier process has left there.
 */

import type { PeerId } from '../messaging/mesh.ts'
import type { Learner } from '../model/learner.ts'
import type { DaemonReport } from '../results/status/status.ts'
import { Cleanup } from '../util/cleanup.ts'
import { withChildSignal } from '../util/signal.ts'
import type { KnownSwarm } from './membership/find-swarm.ts'
import { announceReturn, findUnfinishedSwarm } from './run/announce-return.ts'
import { becomeMember } from './run/become-member.ts'
import { loadLearner } from './run/load-learner.ts'
import { type MemberRun, openRun, type TrainingOutcome } from './run/open-run.ts'
import { openTraining } from './run/open-training.ts'
import { repeatOnRosterChange } from './run/repeat-on-roster-change.ts'
import { outcomeOfTraining, reportRun } from './run/report-run.ts'
import { hasLostLastCheckpoint, keepStoredModel } from './run/stored-result.ts'
import { dialMembers } from './run/terms.ts'
import { finishTraining, train } from './run/train.ts'
import { checkOwnOptions } from './start/check-settings.ts'
import { withWayToContinue } from './start/earlier-edition.ts'
import { startWithOwnStatistics } from './start/late-model.ts'
import { openPeer } from './start/open-peer.ts'
import { openPrivacy } from './start/open-privacy.ts'
import { type CompleteOptions, completeOptions, type DaemonOptions } from './start/options.ts'
import { settleSwarm } from './start/settle-swarm.ts'

/**
 * Runs a peer until its model is trained and no other member needs this peer any more. If training diverges,
 * `failure` in the report contains the error.
 *
 * @throws AGREEMENT_OUTSIDE_PROOF, AGREEMENT_UNPROVEN_RULE, AGREEMENT_IMPOSSIBLE if the guard refuses the swarm
 * @throws DAEMON_ALREADY_BEGAN, DAEMON_TOO_FAR_BEHIND if this peer was away, and the protocol does not let
 *   members return
 * @throws DAEMON_REMOVED if the members remove this peer, DAEMON_KEY_IN_USE if another process has its key
 * @throws DAEMON_MISSED_END if the others have finished and left, under `synchrony.timetable`
 * @throws DAEMON_CANNOT_RECORD if the disk is full
 * @throws PRIVACY_* if the run could break this member's promise of privacy
 * @throws the reason of `signal`, and other PEER_*, SWARM_*, DAEMON_*, MODEL_* and DATA_* errors
 */
export async function runDaemon(options: DaemonOptions): Promise<DaemonReport> {
  const cleanup = new Cleanup()
  try {
    return await runStages(completeOptions(options), cleanup)
  } catch (error) {
    throw await withWayToContinue(error, options.data)
  } finally {
    await cleanup.run()
  }
}

async function runStages(options: CompleteOptions, cleanup: Cleanup): Promise<DaemonReport> {
  const startedAt = performance.now()
  checkOwnOptions(options)

  // 1. Lock the state directory, and read or create the key. The others give up a disconnected member within seconds,
  //    whereas stage 2 can take minutes. So a restarted member says that it is back before it does anything slow.
  //    A founder that needs its script to find this directory has said so meanwhile too
  //    (daemon/launch/script-directory.ts, with run/announce-early.ts).
  const peer = await openPeer(options, cleanup)
  const stored = await findUnfinishedSwarm(peer)
  const announcement = await announceReturn(peer, stored)

  // 2. Get the settings, and check them. A script starts here too, except that of a new founder, which the caller has
  //    started to learn its model (daemon/launch/up-trainer.ts), and one that lacks its number or common statistics.
  const checked = await settleSwarm(peer, { stored })

  // 3. Gather the members. Those whose scripts ask for common statistics agree on them, and then start their scripts.
  const admitted = await becomeMember(checked, announcement)

  const run = await openRun(admitted)
  const outcome = await repeatOnRosterChange(run, () => takePart(run))
  return reportRun(run, outcome, startedAt)
}

/** Runs the stages that belong to one roster. */
async function takePart(run: MemberRun): Promise<TrainingOutcome> {
  // 4. Dial the members.
  const term = await dialMembers(run)

  // 5. Load data and model. A restarted member then loads its checkpoint, and sends its saved messages again.
  const opened = await loadLearner(run, term)
  if (hasLostLastCheckpoint(run, term)) return keepStoredModel(run, term)
  const training = await openTraining(run, term, opened)

  // One signal covers both stages, because the protocol continues to answer slower members after its last step.
  return withChildSignal(run.peer.signal, async (signal) => {
    const signals = { signal, outdated: term.lifetime.signal }

    // 6. Wait until enough members are ready, and train.
    const divergence = await train(training.options, signals)

    // 7. Save, evaluate and sign the model, and collect the others' signed statements.
    await finishTraining(training.options, divergence, signals)
    const { isRepeated } = training.options
    return { ...outcomeOfTraining(run, training.saver, divergence), ...(isRepeated && { isRepeated }) }
  })
}

/** A peer that `runDaemon` would start. */
export interface CheckedStart {
  readonly swarm: KnownSwarm
  readonly peer: PeerId
  readonly learner: Learner | undefined
}

/**
 * Makes the checks of stages 1 and 2, and that of the privacy budget. It announces no return. It writes to the state
 * directory, which must be a copy, but to no ledger.
 */
export async function checkStart(options: DaemonOptions): Promise<CheckedStart> {
  const cleanup = new Cleanup()
  try {
    const complete = completeOptions(options)
    checkOwnOptions(complete)

    const checked = await settleSwarm(await openPeer(complete, cleanup), { isDry: true })
    const { peer, swarm } = checked.awaitsScript ? await startWithOwnStatistics(checked) : checked
    await openPrivacy(peer, swarm, { isDry: true })
    return { swarm, peer: peer.identity.peer, learner: peer.options.learner }
  } finally {
    await cleanup.run()
  }
}
