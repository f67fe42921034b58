/** Finds the options for a verdict or a personalised model that can have no effect, before the run has cost its time. */

import type { DaemonStatus } from '../../results/status/status.ts'
import { type CodedError, printable } from '../../util/coded-error.ts'
import { metricAmong, signOfMetric } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'
import { verdictError } from './errors.ts'
import { valuesOf } from './scores.ts'

export interface OutcomeFlags {
  readonly baseline?: boolean | undefined
  readonly personalise?: boolean | undefined
  readonly metric?: BestMetric | undefined
}

type Start = Pick<DaemonStatus, 'peer' | 'role' | 'swarm' | 'attack' | 'scriptFunctions' | 'evaluation'>

/** `--metric` asks for a verdict, unless another option says how the member ends. */
export const asksForBaseline = ({ baseline, personalise, metric }: OutcomeFlags): boolean | undefined =>
  baseline ?? (metric && !personalise ? true : undefined)

export const trains = ({ peer, role = '', swarm }: Pick<DaemonStatus, 'peer' | 'role' | 'swarm'>): boolean =>
  !swarm.servers.includes(role) && !swarm.evaluators?.includes(peer)

const asOption = (name: string) => (signOfMetric(name) ? name : `min:${name} or max:${name}`)

/** Returns a warning for each such option. Some are known only once the status has an evaluation. */
export function idleOptions(flags: OutcomeFlags, status: Start): CodedError[] {
  const { baseline, personalise, metric } = flags
  const { attack, scriptFunctions, evaluation } = status
  const given = { '--baseline': baseline, '--personalise': personalise && !baseline, '--metric': metric }
  const warn = (options: readonly (keyof typeof given)[], reason: string, remedy: string) =>
    options
      .filter((option) => given[option])
      .map((option) => verdictError({ code: 'COMMAND_IDLE_OPTION', option, reason, remedy }))

  if (!trains(status))
    return warn(['--baseline', '--personalise', '--metric'], 'this member does not train', 'Leave it out')
  if (attack !== undefined) return []
  if (baseline === false && !personalise)
    return warn(['--metric'], 'there is no verdict with --no-baseline', 'Add --baseline or --personalise')
  if (given['--personalise'] && scriptFunctions?.includes('validate') === false)
    return [verdictError({ code: 'COMMAND_NO_VALIDATION' })]
  if (scriptFunctions?.includes('evaluate') === false)
    return warn(
      ['--baseline', '--metric'],
      'the script passes no evaluate to medoid.join',
      'Add that function, which measures the model on test samples',
    )

  if (metric === undefined || evaluation === undefined || evaluation.fromScript === 'training') return []
  const names = [
    ...valuesOf({ ...evaluation, figures: evaluation.computed }).keys(),
    ...(evaluation.notFinite ?? []),
  ]
  if (names.length === 0 || metricAmong(names, metric)) return []
  return warn(
    ['--metric'],
    `the test results have no ${printable(metric.name, 64)}`,
    `Name one of ${printable(names.map(asOption).join(', '), 512)}. You can still do so after the run`,
  )
}
