/** Collects the warnings that the status and the final report repeat. */

import { Trainer } from '../../model/trainer/trainer.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { hasTimetable } from '../../settings/defences.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { lateAttackWarnings } from '../learner/attacker.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { withNames } from '../membership/member-names.ts'
import type { PeerContext } from '../start/open-peer.ts'
import type { StatusTracker } from '../status/status-tracker.ts'

/** Attendance is judged over the whole run, and so only at its end. */
export function warningsOfRun(
  { options: { learner }, names, identity }: PeerContext,
  swarm: KnownSwarm,
  tracker: StatusTracker,
  further: readonly CodedError[],
): NonNullable<DaemonStatus['warnings']> {
  const { training, continues } = swarm.settings
  const steps = Math.min(tracker.step, training.steps) - (continues?.step ?? 0)
  const run = {
    steps,
    isAsynchronous: swarm.plan.policy !== 'synchronous',
    hasRoundLimit: hasTimetable(swarm.settings),
    absent: tracker.attendance()?.absentThroughout,
  }
  const ofRun = tracker.isDone
    ? [...tracker.histories.missWarnings(run), ...lateAttackWarnings(swarm, tracker, identity.peer)]
    : []

  const ofScript = learner instanceof Trainer ? scriptWarnings(learner, tracker) : []
  const others = [...ofRun, ...further, ...ofScript].map(({ code, message }) => ({ code, message }))
  return [...others, ...tracker.findings.all].map(({ message, ...rest }) => ({
    ...rest,
    message: withoutCredentials(withNames(message, names)),
  }))
}

/** After the last round, other warnings say what the failures have cost. */
function scriptWarnings({ repeatedFailures, warnings }: Trainer, { isDone }: StatusTracker): CodedError[] {
  return isDone ? warnings.all : [...repeatedFailures, ...warnings.all]
}
