/** Runs LEARN by the swarm's timetable, if it has one, and measures this member's training time. */

import type { ExchangeVectors } from '../agreement/averaging-agreement.ts'
import { standingsAt } from '../agreement/equivocators.ts'
import { type GradientPlan, maxGradientBytes } from '../agreement/gradients/format.ts'
import { minVectors } from '../agreement/guard.ts'
import { type LearnOptions, learn } from '../agreement/learn.ts'
import { type OnProgress, type StepReport, waitingCallback } from '../agreement/step-report.ts'
import type { Clock, Mesh } from '../messaging/mesh.ts'
import type { RoundWaiting } from '../messaging/waiting/interfaces.ts'
import { TimedExchanges } from '../messaging/waiting/timed-exchanges.ts'
import { exchangeTimes, type WaitSettings, type WaitTimes } from '../messaging/waiting/wait-times.ts'
import { WorkTimer } from '../messaging/waiting/work-timer.ts'
import type { Learner } from '../model/learner.ts'

export async function* timedLearn(
  mesh: Mesh,
  learner: Learner,
  options: LearnOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { wait } = options
  const waiting = wait.policy === 'synchronous' && wait.rounds ? withWorkTimer(wait.rounds) : undefined
  const work = waiting?.work
  const ended = new AbortController()
  const signal = AbortSignal.any([options.signal, ended.signal])
  const onProgress = work ? finishingWork(work, mesh.clock, options.onProgress) : options.onProgress
  const exchange = waiting && exchangeWithinLimit(mesh, learner, waiting, { ...options, onProgress, signal })
  try {
    work?.start(mesh.clock.now())
    for await (const report of learn(mesh, learner, { ...options, exchange, onProgress })) {
      work?.start(mesh.clock.now())
      yield report
    }
  } finally {
    work?.cancel()
    ended.abort()
  }
}

/** Returns the times that an exchange allows for its transfers. */
export function learnTimes(settings: WaitSettings, plan: GradientPlan): WaitTimes {
  const { n, dimension } = plan
  return exchangeTimes(settings, { n, updateBytes: maxGradientBytes(plan), modelBytes: 4 * dimension })
}

/** The default limit follows from the training time, so a simulated member must measure that too. */
function withWorkTimer(waiting: RoundWaiting): RoundWaiting {
  return waiting.settings.timetable ? { ...waiting, work: waiting.work ?? new WorkTimer() } : waiting
}

/** Returns undefined without a timetable, and with f = 0, where every exchange needs all members. */
function exchangeWithinLimit(
  mesh: Mesh,
  { dimension }: Learner,
  waiting: RoundWaiting,
  options: LearnOptions,
): ExchangeVectors | undefined {
  const { f, wait, onProgress, signal } = options
  const { timetable, roundLimitMs } = waiting.settings
  if (f === 0 || (!timetable && roundLimitMs === undefined)) return undefined
  const n = mesh.members.length
  const times = learnTimes(waiting.settings, { ...options, n, dimension, policy: wait.policy })
  const quorum = minVectors({ n, f })
  const standingOf = standingsAt(mesh.self, options)
  const exchanges = new TimedExchanges(mesh, { waiting, times, f, quorum, standingOf, signal })
  return (_, tag, own, codec) => exchanges.exchange(tag, own, { codec, ...waitingCallback(onProgress, tag) })
}

/** Returns a callback that also ends the measurement of `work` after each gradient. */
function finishingWork(work: WorkTimer, clock: Clock, onProgress: OnProgress): OnProgress {
  let isTraining = false
  return (progress) => {
    if (isTraining) work.finish(clock.now())
    isTraining = progress.doing === 'compute'
    onProgress?.(progress)
  }
}
