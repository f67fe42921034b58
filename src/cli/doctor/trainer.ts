/** `medoid doctor --trainer`: lets a script train one round. No other member and no ledger learns of it. */

import { writeFile } from 'node:fs/promises'
import { type MemberTraffic, predictCost } from '../../daemon/cost/predict-cost.ts'
import { scriptFacts, withoutPartition, withTemporaryScript } from '../../daemon/learner/script-facts.ts'
import { statisticsPath } from '../../daemon/learner/script-statistics.ts'
import { formatRoundLimit } from '../../daemon/round-limit/durations.ts'
import { safeLimitMs } from '../../daemon/round-limit/safe-limit.ts'
import { swarmTimes } from '../../daemon/waiting/swarm-times.ts'
import { delayBudgetMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { maxStretch, tolerance } from '../../messaging/deadlines/patience.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import type { WaitSettings, WaitTimes } from '../../messaging/waiting/wait-times.ts'
import { startPrivate } from '../../model/private/own-learner.ts'
import {
  asStatisticsRequest,
  encodeFeatureStatistics,
  StatisticsRequest,
} from '../../model/trainer/feature-statistics.ts'
import { findUnusedGpu } from '../../model/trainer/script-device.ts'
import { startTrainer, type Trainer, type TrainerOptions } from '../../model/trainer/trainer.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import { planRun } from '../../privacy/spending.ts'
import { defaultEpsilon } from '../../settings/defaults/private-training.ts'
import { newSwarm } from '../../settings/init/new-swarm.ts'
import { privacyTarget, withoutNoise } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { CodedError } from '../../util/coded-error.ts'
import { formatBytes } from '../../util/format.ts'
import { type Log, silentLog } from '../../util/log.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import type { DoctorFlags, ReportFinding } from './checks.ts'
import { checkSeededModel } from './seeded-model.ts'

/** Reads a log. `up` restarts a script that fails, and waits for an absent founder. A trial must end with that error. */
export class ScriptWatch {
  readonly signal: AbortSignal
  readonly log: Log

  constructor(parent: AbortSignal) {
    const failure = new AbortController()
    this.signal = AbortSignal.any([parent, failure.signal])
    this.log = {
      ...silentLog,
      warn(message, { code, restartsInMs } = {}) {
        const isAbsent = code === 'PEER_UNREACHABLE' || code === 'PEER_ADMISSION_LOST'
        if (code !== undefined && (restartsInMs !== undefined || isAbsent))
          failure.abort(new CodedError({ code }, message))
      },
    }
  }
}

export interface TrialRound {
  readonly trainer: Trainer
  readonly ms: number
}

/** Trains one round, and measures the model. The others wait for both. @throws MODEL_TRAINER_* */
export async function tryRound(
  trainer: Trainer,
  swarm: ResolvedSwarm,
  { epsilon, watch }: Pick<DoctorFlags, 'epsilon'> & { readonly watch: ScriptWatch },
  isEvaluator = false,
): Promise<TrialRound> {
  const [target, mechanism] = [privacyTarget(swarm, epsilon), withoutNoise(swarm.settings)]
  if (target !== undefined && mechanism !== undefined) {
    // With the run's noise, because a script may keep what it has trained.
    const { noise, countNoise } = planRun({ ...target, swarm: 'a trial', unit: 'sample' })
    await startPrivate(trainer, { ...mechanism, noise, countNoise })
  }
  const startedAt = performance.now()
  const { localSteps = 1 } = swarm.protocol
  for (let step = 1; step <= localSteps && !isEvaluator; step++)
    await trainer.descend({ step, round: 1, last: step === localSteps }, () => false)
  await trainer.evaluate()
  const ms = performance.now() - startedAt
  await trainer.whenReady()
  watch.signal.throwIfAborted()
  return { trainer, ms }
}

export const formatMs = (ms: number) =>
  ms < 120_000 ? `${Number((ms / 1000).toPrecision(2))} s` : `${(ms / 60_000).toFixed(0)} min`

function describeTraffic({ round, run, comeback }: MemberTraffic): string {
  const restart =
    comeback === undefined ? '' : `; a restart or late start downloads ${formatBytes(comeback)} more`
  return `traffic: a member sends about ${formatBytes(round)} in a round and ${formatBytes(run)} in the run, and receives as much${restart}`
}

export function reportRound(
  { trainer, ms }: TrialRound,
  member: { readonly swarm: ResolvedSwarm; readonly peer: PeerId } | undefined,
  say: ReportFinding,
): void {
  const { device, deviceDescription, dimension, warnings } = trainer
  const model = `${dimension.toLocaleString('en')} numbers are exchanged`
  const card = findUnusedGpu(device)
  if (device === undefined) say('ok', `${model}; the script does not name the device of its model`)
  else if (card === undefined) say('ok', `${model}; the model is on the device ${deviceDescription}`)
  else say('warning', `${model}; the model is on the device cpu, although this machine has ${card}`)
  if (member && member.swarm.settings.n > trainer.members)
    say(
      'ok',
      'this member has no number yet, so the script was tried as the only member. If it divides a data set, try one partition by setting MEDOID_MEMBER',
    )
  const samples = trainer.size() > 0 ? `, for ${trainer.size()} samples` : ''
  say('ok', `a round takes ${formatMs(ms)}${samples}`)
  for (const { message } of warnings.all) say('warning', message)
  if (member === undefined) return
  const { swarm, peer } = member
  const { plan, settings } = swarm
  say('ok', describeTraffic(predictCost(swarm).traffic))
  say(...judgeWaiting(swarm, ms, plan.sizes?.get(peer) ?? (settings.privacy ? 0 : trainer.size())))
}

const waits = 'the swarm waits for such a round'

/**
 * Says whether the other members wait for one whose round takes `ms` (docs/guides/outages.md).
 *
 * @param size the number of records by which they wait for it; 0 if they know none
 */
export function judgeWaiting(swarm: ResolvedSwarm, ms: number, size = 0): Parameters<ReportFinding> {
  const { settings, roles, protocol } = swarm
  const { f, synchrony, privacy } = settings
  const { policy, deadlineMs } = synchrony
  const times = swarmTimes(swarm)
  const vote = times
    ? medoidCommand('members', 'round-limit', formatRoundLimit(safeLimitMs(times, ms)))
    : medoidCommand('members', 'patience', `${Math.ceil(ms / 60_000)}min`)
  const remedy = `Train less in a round, or let ${f + 1} of the members run: ${vote}`
  if (memberCount(roles) === 1) return ['ok', 'no other member waits for this one']
  // After the deadline, a round of the other protocols needs only as many vectors as its rule.
  if (f === 0 && (policy !== 'synchronous' || protocol.text.startsWith('learn')))
    return ['ok', `${waits}: with f = 0 it needs every member`]
  if (policy !== 'synchronous')
    return ['warning', `under the policy ${policy}, the swarm does not wait for the ${f} slowest members`]
  const byLimit = times && judgeLimit(synchrony, times, ms, remedy)
  if (byLimit !== undefined) return byLimit
  if (deadlineMs !== 'auto') {
    const deadline = `its deadline is ${formatMs(deadlineMs)}`
    if (ms <= deadlineMs) return ['ok', `${waits}: ${deadline}`]
    return [
      'warning',
      `the swarm will not wait for such a round if the others are faster: ${deadline}. ${remedy}`,
    ]
  }
  const usual = `${waits} if the others need at least ${formatMs(ms / tolerance)}`
  if (size > 0)
    return [
      'ok',
      `${usual} for ${size} samples, and at least ${formatMs(ms / (tolerance + maxStretch))} for a round`,
    ]
  if (ms <= delayBudgetMs) return ['ok', `${usual} for a round`]
  const sizes = privacy ? '' : 'Pass samples to send, so that they wait longer for a larger data set. Or: '
  return ['warning', `${usual} for a round. If they are faster: ${sizes}${remedy}`]
}

/** For a swarm with a timetable. Returns undefined if its limit follows from a fixed deadline or from the sizes. */
function judgeLimit(
  { roundLimitMs, deadlineMs, waitForSlow }: WaitSettings,
  times: WaitTimes,
  ms: number,
  remedy: string,
): Parameters<ReportFinding> | undefined {
  if (roundLimitMs === undefined)
    return waitForSlow && deadlineMs === 'auto'
      ? [
          'ok',
          `${waits} if the others need at least ${formatMs(ms / maxStretch)} for a round, because a member may be ${maxStretch} times as slow as the others`,
        ]
      : undefined
  const limit = `its limit on a round is ${formatMs(roundLimitMs)}`
  if (safeLimitMs(times, ms) <= roundLimitMs) return ['ok', `${waits}: ${limit}`]
  const problem =
    ms <= roundLimitMs
      ? 'the swarm leaves this member too little time to catch up after an outage'
      : 'the swarm may not wait for such a round'
  return ['warning', `${problem}: ${limit}. ${remedy}`]
}

/** The only member's statistics are the common ones. @param state a temporary directory */
async function startAlone(options: TrainerOptions, state: string): Promise<Trainer> {
  const script = await startTrainer(options).catch(asStatisticsRequest)
  if (!(script instanceof StatisticsRequest)) return script
  const statistics = statisticsPath(state)
  await writeFile(statistics, encodeFeatureStatistics(script.ownStatistics))
  return startTrainer({ ...options, statistics })
}

interface AloneContext {
  readonly say: ReportFinding
  readonly signal: AbortSignal
}

/** Checks a script before there is a swarm, with the settings of `medoid init`. @throws MODEL_TRAINER_* */
export async function checkAlone(
  {
    trainer: command,
    trainerTimeout,
    dataset,
  }: Pick<DoctorFlags, 'trainerTimeout' | 'dataset'> & { readonly trainer: string },
  { say, signal }: AloneContext,
): Promise<void> {
  const watch = new ScriptWatch(signal)
  const plain = newSwarm(['agreement.protocol=local-steps:local=1'])
  const tried = await withTemporaryScript(
    withoutPartition(scriptFacts(plain, { member: 1, name: 'doctor', dataset }, 'doctor')),
    { command, signal, onWarning: ({ message }) => say('warning', message) },
    (place, { state }) =>
      startAlone({ ...place, timeoutMs: trainerTimeout && trainerTimeout * 1000, ...watch }, state),
    async (trainer) => {
      const swarm = trainer.isPrivate ? newSwarm([`privacy.epsilon=${defaultEpsilon}`]) : plain
      reportRound(await tryRound(trainer, swarm, { watch }), undefined, say)
      return trainer
    },
  )
  await checkSeededModel(tried, plain, { trainer: command, trainerTimeout, dataset }, { say, signal })
}
