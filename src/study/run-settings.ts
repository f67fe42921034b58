/** Derives the settings of a run from the study file. Every site does this itself, from its own copy of the file. */

import type { ConfigValue } from '../settings/config.ts'
import { type ResolvedSwarm, resolveUncheckedSwarm } from '../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../util/coded-error.ts'
import { valueAt, withSettings } from '../util/settings-table.ts'
import { studyError } from './errors.ts'
import type { StudyRequest, StudyRun } from './history.ts'
import { studyOfRun } from './membership/site-lists.ts'
import type { Study } from './study-file.ts'
import type { Choices } from './terms.ts'

export type ProposedRun = Pick<StudyRun, 'number' | 'request'>

export const quoteValue = (value: unknown): string => JSON.stringify(value) ?? 'absent'

export function outsideStudy(setting: string, value: unknown, allowed: string): CodedError {
  return studyError({ code: 'STUDY_OUTSIDE', setting, value: quoteValue(value), allowed })
}

/** @throws STUDY_OUTSIDE; SWARM_* if values of the study do not go together */
export function swarmOfRun(latest: Study, { number, request }: ProposedRun): ResolvedSwarm {
  const study = studyOfRun(latest, { number })
  if (request.from !== undefined && request.from >= number)
    throw outsideStudy('--from', request.from, 'only an earlier run')
  for (const [path, value] of Object.entries(request.set)) checkValue(study, path, value)
  const changes = {
    ...request.set,
    ...foldSettings(study, request),
    studyRun: { study: study.id, number },
    ...evaluationSettings(study, request),
  }
  return resolveUncheckedSwarm(withSettings(study.settings, changes))
}

export const settingsOfRun = (study: Study, run: ProposedRun): SwarmSettings =>
  swarmOfRun(study, run).settings

function checkValue({ terms: { vary }, settings }: Study, path: string, value: ConfigValue): void {
  const choices = Object.hasOwn(vary, path) ? vary[path] : undefined
  if (choices === undefined) {
    const varied = Object.keys(vary).join(', ')
    throw outsideStudy(path, value, varied === '' ? 'no changes' : `changes only of ${varied}`)
  }
  const byDefault = valueAt(settings, path.split('.'))
  if (path.startsWith('config.') && Array.isArray(byDefault) && !Array.isArray(value))
    throw outsideStudy(path, value, `only lists. --set takes them within a list, as in '${path}=[[1, 2]]'`)
  if (!isSameValue(value, byDefault) && !isAmong(choices, value))
    throw outsideStudy(path, value, describeChoices(choices))
}

const isSameValue = (one: unknown, other: unknown) => quoteValue(one) === quoteValue(other)

function isAmong(choices: Choices, value: ConfigValue): boolean {
  if (Array.isArray(choices)) return choices.some((choice) => isSameValue(choice, value))
  return typeof value === 'number' && value >= choices.min && value <= choices.max
}

/** Describes all values that a varied setting can take. Its default is always one of them. */
export function describeVaried({ settings }: Study, path: string, choices: Choices): string {
  const byDefault = valueAt(settings, path.split('.')) as ConfigValue | undefined
  if (byDefault === undefined || isAmong(choices, byDefault)) return describeChoices(choices)
  return `${describeChoices(choices)}, or its default ${quoteValue(byDefault)}`
}

function describeChoices(choices: Choices): string {
  if (Array.isArray(choices)) return choices.map(quoteValue).join(' or ')
  return `a number from ${choices.min} to ${choices.max}`
}

function foldSettings({ terms: { leaveOneOut }, sites }: Study, { set, from, leftOut }: StudyRequest) {
  if (leftOut === undefined) return {}
  if (leaveOneOut === undefined)
    throw outsideStudy('--leave-one-out', true, 'no such runs, because it lacks study.leaveOneOut')
  if (!sites.includes(leftOut)) throw outsideStudy('membership.evaluators', [leftOut], 'only its own members')
  if (from !== undefined)
    throw outsideStudy(
      '--from',
      from,
      "no earlier model in a fold, because it may have seen the left-out site's data",
    )
  if (set.f !== undefined && set.f !== leaveOneOut.f)
    throw outsideStudy('f', set.f, `only ${leaveOneOut.f} in a fold`)
  return { f: leaveOneOut.f, 'membership.evaluators': [leftOut] }
}

function evaluationSettings({ terms, settings }: Study, { set, from, evaluates }: StudyRequest) {
  if (!evaluates) return {}
  if (!terms.evaluations)
    throw outsideStudy('--evaluate', from, 'no such runs, because it lacks study.evaluations: true')
  if (settings.privacy !== undefined)
    throw outsideStudy('--evaluate', from, 'no such runs, because it is private, and metrics have no noise')
  if (from === undefined) throw outsideStudy('--evaluate', from, 'only the model of an earlier run')
  return { 'training.steps': 0, 'studyRun.scriptSteps': set['training.steps'] ?? settings.training.steps }
}
