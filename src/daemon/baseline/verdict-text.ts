/** Shows verdicts on the terminal and the page. */
import { listMembers } from '../../results/dashboard/large-swarm.ts'
import { formatGain } from '../../results/dashboard/scores/gain-text.ts'
import type { ShownVerdict } from '../../results/status/run-content.ts'
import { printable } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { furtherConfidence, type ModelComparison } from './compare-models.ts'
import { judgementOf, type MemberVerdict, type VerdictScore } from './compare-with-swarm.ts'
import { gainOfVerdict } from './gain-of-verdict.ts'
import type { Judgement } from './judgement.ts'
import {
  contradictionSentences,
  formatValue,
  intervalRemedy,
  metricName,
  metricSentence,
  unknownUncertainty,
} from './judgement-text.ts'

/** A row of a table, by the titles of its columns. */
export type Cells = Readonly<Record<string, string>>

/** Returns the verdict of the member `name` as text, for the page and the status. */
export function showVerdict(name: string, verdict: MemberVerdict): ShownVerdict {
  const judgement = judgementOf(verdict)
  const sentence = verdictSentence([name], verdict)
  if (judgement === undefined) return { answer: 'unclear', sentence }

  const { together } = judgement
  const gain = together && ` The global model gains ${formatGain(together)} in ${metricName(judgement)}.`
  return { answer: answerOf(judgement), sentence: `${sentence}${gain ?? ''}`, gain: gainOfVerdict(verdict) }
}

function answerOf(judgement: Judgement): NonNullable<ShownVerdict['answer']> {
  if (judgement.reason === 'one class') return 'unclear'
  const deciding = decidingComparison(judgement)
  if (deciding === null) return judgement.values.together === null ? 'no' : 'yes'
  if (deciding.gain !== 0 && !deciding.isClear) return 'unclear'
  return deciding.gain > 0 ? 'yes' : 'no'
}

/** Returns the comparison of the model through which the swarm has helped more. */
function decidingComparison({ together, fineTuned }: Judgement): ModelComparison | null {
  return fineTuned !== undefined && strengthOf(fineTuned) > strengthOf(together) ? fineTuned : together
}

function scoreCells(name: string, verdict: MemberVerdict): Cells {
  const { samples, together, alone, own, mostFrequent, decidedBy } = verdict
  const accuracy = (score: VerdictScore | null) => {
    const interval = score?.interval ? ` (${score.interval.map((x) => x.toFixed(2)).join(' to ')})` : ''
    return decidedBy === 'accuracy' ? `${score?.accuracy?.toFixed(3) ?? ''}${interval}` : ''
  }
  const missing = (text: string) => (together.metrics === undefined || decidedBy === 'loss' ? text : '')
  const metrics = Object.keys(together.metrics ?? {}).flatMap((metric) =>
    Object.entries({ together, alone, personalised: own }).map(([model, score]) => [
      `${printable(metric, 32)} ${model}`,
      formatValue(score?.metrics?.[metric]),
    ]),
  )
  return {
    member: name,
    'test samples': samples === 0 ? '' : `${samples}`,
    together: accuracy(together),
    alone: accuracy(alone),
    personalised: accuracy(own),
    'most frequent class': accuracy(mostFrequent),
    'loss together': together.loss?.toPrecision(4) ?? missing('not finite'),
    'loss alone': alone === null ? 'diverged' : (alone.loss?.toPrecision(4) ?? missing('not finite')),
    'loss personalised': formatValue(own?.loss),
    ...Object.fromEntries(metrics),
  }
}

function gainCells(name: string, judgement: Judgement) {
  const { values, together, fineTuned } = judgement
  return {
    member: name,
    metric: metricName(judgement),
    together: formatValue(values.together),
    alone: formatValue(values.alone),
    personalised: formatValue(values.own),
    'gain together': formatGain(together),
    'gain personalised': formatGain(fineTuned),
  }
}

/** Returns two tables with a row for each member, and a sentence for each different outcome. The keys are the members' names. */
export function verdictLines(verdicts: ReadonlyMap<string, MemberVerdict>, isPrivate = false): string[] {
  const hasIntervals = [...verdicts.values()].some(({ together }) => together.interval !== null)
  const judgements = new Map(
    [...verdicts].flatMap(([name, verdict]) => {
      const judgement = judgementOf(verdict)
      return judgement ? [[name, judgement] as const] : []
    }),
  )
  return [
    ...(hasIntervals
      ? ["Accuracy on each member's own test samples, with its 95 % confidence interval:"]
      : []),
    ...tableOf(Array.from(verdicts, ([name, verdict]) => scoreCells(name, verdict))),
    '',
    ...gainLines(judgements),
    ...sentencesOf(verdicts, verdictSentence),
    ...(isPrivate ? ['Training alone adds no noise, so that model would not be private.'] : []),
  ]
}

function gainLines(judgements: ReadonlyMap<string, Judgement>): string[] {
  if (judgements.size === 0) return []
  const all = [...judgements.values()]
  const ofOwn = all.some(({ fineTuned }) => fineTuned?.interval)
    ? ` (for personalised, ${100 * furtherConfidence} %)`
    : ''
  const interval = all.some(({ together }) => together?.interval)
    ? `, with its 95 % confidence interval${ofOwn}`
    : ''
  return [
    `The gain from the swarm on the same test samples${interval}:`,
    ...tableOf(Array.from(judgements, ([name, judgement]) => gainCells(name, judgement))),
    '',
    ...sentencesOf(judgements, (names, judgement) => metricSentence(listMembers(names), judgement)),
    ...new Set(all.flatMap(({ together }) => (together && intervalRemedy(together)) ?? [])),
  ]
}

export function tableOf(rows: readonly Cells[]): string[] {
  const titles = [...new Set(rows.flatMap((cells) => Object.keys(cells)))]
  return fitColumns([titles, ...rows.map((cells) => titles.map((title) => cells[title] ?? ''))])
}

/** Returns one sentence for all members with the same outcome. The keys are the members' names. */
export function sentencesOf<Result>(
  results: ReadonlyMap<string, Result>,
  sentenceOf: (names: readonly string[], result: Result) => string,
): string[] {
  const groups = Map.groupBy(results, ([, result]) => sentenceOf([], result))
  return [...groups.values()].flatMap((group) => {
    const [[, result] = []] = group
    const names = group.map(([name]) => name)
    return result === undefined ? [] : sentenceOf(names, result)
  })
}

/** @param names the members for which the sentence holds */
function verdictSentence(names: readonly string[], verdict: MemberVerdict): string {
  const [name, its] = [listMembers(names), names.length > 1 ? 'their' : 'its']
  const judgement = judgementOf(verdict)
  if (judgement === undefined)
    return `medoid cannot tell whether the swarm helped ${name}: ${its} script returns no metric that suits. Return a loss, or name a metric with --metric, such as max:reward.`

  // A model that never predicts the other class would win.
  if (judgement.reason === 'one class')
    return `medoid cannot tell whether the swarm helped ${name}: all ${its} test samples have the same class. Add samples of the others.`

  const { together, values, rival } = judgement
  const models = names.length > 1 ? 'their personalised models' : 'its personalised model'
  const deciding = decidingComparison(judgement)
  const isOwnBetter = deciding !== together
  if (deciding === null)
    return values.together === null
      ? `The swarm did not help ${name}: the global model has no finite ${metricName(judgement)}.`
      : `The swarm helped ${name}, because training alone gave no finite ${metricName(judgement)}.`

  const constant = verdict.mostFrequent ? `"${printable(verdict.mostFrequent.class, 64)}"` : 'one class'
  const rivalName = rival === 'alone' ? 'training alone' : `always answering ${constant}`
  const whom = isOwnBetter ? `${name} through ${models}` : name
  return [
    outcomeSentence(whom, rivalName, deciding, verdict.samples),
    ...contradictionSentences(deciding, `the ${isOwnBetter ? 'personalised' : 'global'} model`, 'alone'),
    ...adviceOnModels(judgement),
  ].join(' ')
}

/** 2 for a clear gain, 1 for another gain, and 0 for none. */
const strengthOf = (found: ModelComparison | null) =>
  found && found.gain > 0 ? 1 + Number(found.isClear) : 0

function outcomeSentence(whom: string, rival: string, found: ModelComparison, samples: number): string {
  const { gain, isClear, values } = found
  const metric = metricName(found)
  const doubt = `${samples || 'the'} test samples are too few to rule out chance`
  if (gain === 0) {
    const ties = `${whom}: ${rival} has the same ${metric}`
    return found.standardError
      ? `The swarm may not have helped ${ties}, but ${doubt}.`
      : `The swarm did not help ${ties}.`
  }
  if (gain > 0) {
    if (isClear === null)
      return `The swarm ${values[0] > values[1] ? 'raised' : 'lowered'} the ${metric} of ${whom}. ${unknownUncertainty}`
    return isClear ? `The swarm helped ${whom}.` : `The swarm may have helped ${whom}, but ${doubt}.`
  }
  const loses = `${whom}: ${rival} has the better ${metric}`
  if (isClear) return `The swarm did not help ${loses}.`
  return `The swarm may not have helped ${loses}${isClear === null ? `. ${unknownUncertainty}` : `, but ${doubt}.`}`
}

/** Returns nothing unless the test samples prefer the global model or the personalised one, clearly or by far. */
function adviceOnModels({ ownOverTogether: found }: Judgement): string[] {
  if (found === undefined || !(found.isClear ?? found.isLarge)) return []
  const [better, worse] = found.gain > 0 ? ['personalised', 'global'] : ['global', 'personalised']
  return found.isClear
    ? [`The ${better} model is clearly better than the ${worse} one there, so use it.`]
    : [`The ${better} model has the better ${metricName(found)} of the two there.`]
}
