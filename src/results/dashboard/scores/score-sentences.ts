/** The sentences below the pooled scores: which cases the figures lack, and how to read them. */

import { printable } from '../../../util/coded-error.ts'
import { defaultMinCount } from '../../../util/default-min-count.ts'
import type { Omission, PooledScores } from '../../scores/pooled-scores.ts'
import { listMembers } from '../large-swarm.ts'
import { casesOfSites, classLabel, rangeTitle, roughFrom } from './score-text.ts'

const list = (names: readonly string[]): string => listMembers(names.map((name) => printable(name)))

const omissionTexts: Readonly<Record<Omission, string>> = {
  'no-report': 'no scores have arrived',
  invalid: 'the report is invalid',
  'other-round': 'the report is of another round',
  'other-classes': 'the report has other classes',
  'other-scale':
    'the scores look like logits at some sites, and like probabilities at others, and evaluate states no scale',
  'few-cases': 'a class has fewer cases than the minimum count',
  duplicate: "the scores equal another site's",
}

const scaleRemedy = 'To include all sites, let evaluate return scale: "logits" or "probabilities".'

const outdatedSentence =
  'medoid 0.13.0 has stored these results, and those that could be wrong are left out. medoid status --threshold 0.5 computes all anew, and simulate --rerun does so for a sweep.'

/** Says which sites and which cases the figures lack, and what would include them. */
export function omissionSentences(results: PooledScores): string[] {
  const { leftOut, source } = results
  const bySameScores = Map.groupBy(leftOut, ({ sameAs }) => sameAs)
  const ofSites = Array.from(
    Map.groupBy(bySameScores.get(undefined) ?? [], ({ reason }) => reason),
    ([reason, sites]) =>
      `Not included, because ${omissionTexts[reason]}: ${list(sites.map(({ name }) => name))}.`,
  )
  const ofTwins = [...bySameScores].flatMap(([first, others]) =>
    first === undefined
      ? []
      : `These sites have equal scores, as from a shared test set or a copied report, and count as one: ${list([first, ...others.map(({ name }) => name)])}.`,
  )
  return [
    ...ofSites,
    ...(leftOut.some(({ reason }) => reason === 'other-scale') ? [scaleRemedy] : []),
    ...ofTwins,
    ...(source === 'outdated' ? [outdatedSentence] : withholdingSentences(results)),
  ]
}

function withholdingSentences({ sites, classes, leftOut, incomplete }: PooledScores): string[] {
  if (incomplete.length === 0 && !leftOut.some(({ reason }) => reason === 'few-cases')) return []

  const ofClasses = classes.flatMap(({ name, sites: covered }) => {
    const lacking = sites.filter((site) => !covered.some((one) => one.name === site))
    if (lacking.length === 0) return []
    return `The class "${classLabel(name)}" is withheld or absent at ${list(lacking)}, whose cases are in none of its figures.`
  })
  const unpooled = classes.filter(({ sites }) => sites.length < 2).map(({ name }) => `"${classLabel(name)}"`)
  return [
    ...ofClasses,
    ...(incomplete.length > 0
      ? [`The other figures have only the published cases of ${list(incomplete)}.`]
      : []),
    ...(unpooled.length > 0
      ? [`Fewer than two sites remain, so there is no pooled figure for ${unpooled.join(', ')}.`]
      : []),
    `To count fully in a later run, a site needs ${defaultMinCount} test cases of each class that it has, or a lower --min-count.`,
  ]
}

export const modelDescriptions = {
  personalised: 'For the personalised figures, each site scores its cases with its personalised model.',
  reference:
    "The reference is one model, trained on the sites' data together with the swarm's settings and as many gradients.",
} as const

export const withoutCalibration =
  'The AUC, AP, sensitivity and specificity are those of predict --no-calibration.'

/** Says which probabilities and cases the calibration describes, or why there is none. */
export function calibrationSentences({ classes, sites, source, needsCalibration }: PooledScores): string[] {
  const calibration = classes[0]?.calibration
  if (!calibration) {
    if (source === 'outdated') return []
    return [
      needsCalibration
        ? 'There is no pooled calibration, because it needs two sites that withhold no case, and that may reveal the class sizes of their training data.'
        : 'There is no pooled calibration, because it needs two sites that withhold no case.',
    ]
  }
  const covered = `The calibration covers only the ${casesOfSites(calibration.cases, calibration.sites)}: ${list(calibration.sites)}.`
  return [
    ...(calibration.sites.length < sites.length ? [covered] : []),
    ...(needsCalibration
      ? ['The calibration is that of the probabilities that predict gives at each site.']
      : []),
    ...(needsCalibration === null
      ? ['For a built-in or ONNX model, all figures are those of predict --no-calibration.']
      : []),
  ]
}

export function explanations(results: PooledScores): string[] {
  const { f, isRangeExact, classes, needsCalibration } = results
  const bound = isRangeExact ? '' : " With this many sites, an AUC's range is a cautious bound."
  return [
    ...(classes[0]?.calibration
      ? ['"Predicted" is the mean probability of a class, and "observed" is its share of the cases.']
      : []),
    ...(classes.some(({ averagePrecision }) => averagePrecision)
      ? ['AP is the average precision. For a model that guesses, it equals the share of the class.']
      : []),
    ...calibrationSentences(results),
    ...(needsCalibration ? [withoutCalibration] : []),
    ...sourceSentences(results),
    'A pooled AUC also rewards telling the sites apart.',
    f === 0
      ? 'Nobody can verify a report. With f = 0, no range shows what a false one could change.'
      : `If at most ${f === 1 ? '1 site lies' : `${f} sites lie`}, the honest sites' figure is in the range "${rangeTitle(f)}".${bound}`,
  ]
}

function sourceSentences({ source, classes }: PooledScores): string[] {
  if (source === 'cases') {
    const entries = classes.flatMap(({ sites }) => sites)
    const small = entries.filter(({ positives }) => positives > 0 && positives < defaultMinCount)
    const names = list([...new Set(small.map(({ name }) => name))])
    const warning = `A real swarm has only grouped scores, and withholds a class of fewer than ${defaultMinCount} cases, as at ${names}.`
    return ['All figures are exact.', ...(small.length > 0 ? [warning] : [])]
  }

  const intervals = "The intervals include that error, and a range replaces a site's rough figure."
  return [
    `The figures come from grouped scores, and "~" marks one that this may have moved by more than ${roughFrom}.`,
    ...(source === 'groups' ? [intervals] : []),
  ]
}
