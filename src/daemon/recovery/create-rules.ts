/** Derives the settings of `RecoveryRules` from those of the swarm. */
import { minVectors } from '../../agreement/guard.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { trainerCount } from '../../messaging/quorums.ts'
import { peersWithRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { hasLearnTimetable } from '../../settings/defences.ts'
import { pausesInOutage } from '../../settings/swarm-file/pausing.ts'
import { startTimeoutMs } from './handover.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'
import { RecoveryRules, type SavedState } from './recovery-rules.ts'
import type { StepLengths } from './step-lengths.ts'

export function createRules(
  { swarm, mesh, attendance }: OpenRecoveryOptions,
  lengths: StepLengths | undefined,
  saved: SavedState,
): RecoveryRules {
  const { settings, window, protocol, plan } = swarm
  const { catchUp, needsSameModel, handsOver } = traitsOf(protocol)
  const { f, training, synchrony } = settings

  const servers = { members: peersWithRole(mesh.members, 'server'), f: protocol.serverF }
  const deadlineMs = fixedDeadlineMs(synchrony.deadlineMs)
  // DRACO takes steps with n - f workers even if these are fewer than 2f + 1.
  const quorum = servers.members.length > 0 ? settings.n - f : minVectors({ n: trainerCount(plan), f })
  // All members then skip what one gives up, so blocks are as short as possible.
  const isEveryoneNeeded = f === 0 && pausesInOutage()
  // A restart then costs at most one round, however short that is.
  const reservesSingleSteps = hasLearnTimetable(settings)

  return new RecoveryRules(
    {
      self: mesh.self,
      members: mesh.members.map(({ peer }) => peer),
      servers,
      f,
      window,
      deadlineMs,
      quorum,
      steps: training.steps,
      firstStep: (settings.continues?.step ?? 0) + 1,
      hasClosingStep: needsSameModel || servers.members.length > 0,
      entersInAnyStep: !handsOver,
      areStepsLong: lengths && (() => reservesSingleSteps || lengths.areStepsLong),
      evaluators: plan.evaluators,
      isAbsent: attendance?.isAbsent,
      isLatecomer: attendance?.isLatecomer,
      readyTimeoutMs: startTimeoutMs(settings, mesh.members.length),
      ...(catchUp && { blockSteps: isEveryoneNeeded ? 1 : catchUp.blockSteps }),
    },
    saved,
  )
}
