/** The output of a rehearsal: its first line, and the result. */

import { hasRareClass } from '../../daemon/baseline/deciding-metric.ts'
import { outcomeLines } from '../../daemon/baseline/outcome.ts'
import { uncheckedLabelLines } from '../../results/dashboard/label-check-text.ts'
import { maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import { comparedModelLines, scoreLines } from '../../results/dashboard/scores/score-lines.ts'
import { modelDescriptions } from '../../results/dashboard/scores/score-sentences.ts'
import { classLabel, estimateText, figureText } from '../../results/dashboard/scores/score-text.ts'
import { asStaged } from '../../results/status/finding-advice.ts'
import { printable } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { formatEpsilon } from '../../util/format.ts'
import { withComputedMetrics } from '../computed-metrics.ts'
import type { MemberReport, RehearsalReport } from './report.ts'
import { clearHonest, hasAttacked, reportAttacks } from './staged-attack.ts'

/** @param training what is trained, such as `mlp for 28 steps` */
export function introduction(members: number, attacks: readonly string[], training: string): string {
  if (members === 1) return `One member trains ${training}.`
  if (attacks.length === 0) return `${members} members train ${training}.`
  const attackers = `${attacks.length} of which ${attacks.length === 1 ? 'attacks' : 'attack'}`
  return `${members} members, ${attackers} (${listAttacks(attacks, members)}), train ${training}.`
}

/** Among many members, an attack that several run is named once. */
const listAttacks = (attacks: readonly string[], members: number) =>
  (members > maxListedMembers ? [...new Set(attacks)] : attacks).join(', ')

/**
 * Returns the lines that end a rehearsal. The last ones state the result.
 *
 * @param samples names the samples on which the members were tested
 * @param out the directory with the members' models and scores
 */
export function resultLines(report: RehearsalReport, samples = 'their test samples', out?: string): string[] {
  const { pooledScores, comparisons } = report
  const attacks = reportAttacks(report.peers)
  // All members name the same absent ones, each with counts of its own. The first count stands for all.
  const warnings = new Map<string, string>()
  for (const [i, member] of report.peers.entries())
    for (const { code, message, about } of member.warnings.filter((one) => !attacks.explained.has(one))) {
      const other = report.peers.findIndex(
        ({ peer }) => peer !== member.peer && (peer === about || message.includes(`The member ${peer}`)),
      )
      // The member's own warning says more than the others' line about it.
      const subject = report.peers[other]
      const isOwn = (own: MemberReport['warnings'][number]) =>
        about === undefined ? own.code === code && own.message.includes('This member') : own.about === about
      if (subject?.warnings.some(isOwn)) continue
      const worded = subject?.attack ? asStaged(message) : message
      const text = worded.replace(`The member ${subject?.peer}`, `Member ${other + 1}`)
      // A member's own warnings may share a code, as those of its script do.
      const key = other < 0 ? `${i} ${message}` : `${code} ${other}`
      const line = `${other < 0 ? `member ${i + 1}: ` : ''}warning: ${printable(text, 1024)}`
      if (!warnings.has(key)) warnings.set(key, line)
    }
  const unchecked = uncheckedLabelLines(
    report.peers.map(({ labelCheck }, i) => ({ name: `member ${i + 1}`, labelCheck })),
  )
  const isPrivate = report.peers.some(({ epsilon }) => epsilon !== null)
  const outcomes = outcomeLines(new Map(report.peers.map((peer, i) => [`member ${i + 1}`, peer])), isPrivate)
  return [
    ...['', ...resultTable(report), ''],
    ...asParagraph(scoreLines(pooledScores, { isBrief: true, data: comparisons ? undefined : out })),
    ...asParagraph(outcomes),
    // The verdicts have the gains already.
    ...asParagraph([
      ...referenceLines(report),
      ...comparedModelLines(pooledScores, comparisons && { ...comparisons, gains: [] }, { data: out }),
    ]),
    ...asParagraph([...unchecked, ...attacks.lines, ...warnings.values(), ...clearHonest(report.peers)]),
    ...rareClassLines(report),
    ...conclusion(report, samples),
  ]
}

/** The demo leaves out the further metrics, so that its table fits into 80 columns. */
export function demoResultLines(report: RehearsalReport): string[] {
  const peers = report.peers.map((member) => ({ ...member, metrics: {} }))
  return resultLines({ ...report, peers }, 'the test images')
}

const asParagraph = (lines: readonly string[]) => (lines.length === 0 ? [] : [...lines, ''])

/** For a task without class scores, which has no table of models. */
function referenceLines({ peers, comparisons }: RehearsalReport): string[] {
  const measured = peers.filter(({ reference }) => reference !== undefined)
  if (measured.length === 0 || comparisons?.reference !== undefined) return []
  const samples = measured.reduce((sum, member) => sum + member.samples, 0)
  const meanOf = (lossOf: (member: MemberReport) => number | null | undefined) =>
    fourDigits(
      measured.reduce((sum, member) => sum + member.samples * (lossOf(member) ?? Number.NaN), 0) / samples,
    )
  return [
    `On all ${samples} test samples, the global model has a loss of ${meanOf(({ loss }) => loss)}, and the reference of ${meanOf(({ reference }) => reference?.loss)}.`,
    modelDescriptions.reference,
  ]
}

/** Fills in what medoid has computed from a script's labels and scores. Without a script, it has computed all metrics. */
function withComputed(member: MemberReport): MemberReport {
  if (member.fromScript === null && member.computed === undefined)
    return { ...member, ...withComputedMetrics({ ...member, metrics: {} }, member.metrics) }
  return { ...member, ...withComputedMetrics(member, member.computed) }
}

/** Returns a table with a row for each member. Columns in which no member has a value are left out. */
export function resultTable(report: RehearsalReport): string[] {
  const peers = report.peers.map(withComputed)
  const metrics = [...new Set(peers.flatMap(({ metrics }) => Object.keys(metrics)))].filter(
    (name) => !['accuracy', 'loss', 'count'].includes(name),
  )
  const hasServers = new Set(peers.map(({ role }) => role)).size > 1
  const digits = (value: number | null | undefined) => (typeof value === 'number' ? fourDigits(value) : '')
  return fitColumns([
    [
      ...['member', 'role', 'data', 'test samples', 'accuracy', 'loss'],
      ...[...metrics.map((name) => printable(name, 32)), 'backdoor success', 'epsilon', 'sent', 'per round'],
    ],
    ...peers.map((member, i) => [
      `member ${i + 1}`,
      `${member.attack ?? 'honest'}${hasServers ? ` ${member.role}` : ''}`,
      printable(member.dataset ?? ''),
      member.samples === 0 ? '' : `${member.samples}`,
      ...[
        member.accuracy?.toFixed(4) ?? '',
        digits(member.loss),
        ...metrics.map((name) => digits(member.metrics[name])),
      ].map((text) => (text && member.fromScript === 'training' ? `${text} in training` : text)),
      member.backdoorSuccess?.toFixed(4) ?? '',
      member.epsilon === null ? '' : formatEpsilon(member.epsilon),
      `${(member.bytesOut / 1e6).toFixed(1)} MB`,
      `${member.stepMs.toFixed(0)} ms`,
    ]),
  ])
}

/** Says who attacked and whether the honest members agree, and then how good their model is. */
function conclusion({ peers, seconds, spread }: RehearsalReport, samples: string): string[] {
  const attacks = peers.filter(hasAttacked).flatMap(({ attack }) => attack ?? [])
  const isStaged = peers.some(({ honest }) => !honest)
  const who =
    attacks.length === 0
      ? `${isStaged ? 'The attack never acted, so all' : 'All'} ${peers.length} members were honest`
      : `${attacks.length} of ${peers.length} members attacked (${listAttacks(attacks, peers.length)})`
  const steps = Math.max(...peers.map(({ honest, steps }) => (honest ? steps : 0)))
  const took = `${steps} rounds in ${seconds.toFixed(0)} s`
  const got = describeQuality(
    peers.every((member) => !member.honest || hasOwnFigures(member)) ? peers : peers.map(withComputed),
    samples,
  )
  if (spread === null) return [`${who}; learning diverged after ${took}.`, `When last measured, the ${got}.`]
  const result = `Result: the ${got} after ${took}.`
  if (peers.length === 1) return [result]
  const whose = attacks.length === 0 ? 'their' : "the honest members'"
  const comparison = peers.some(({ honest, keepsWeights }) => honest && keepsWeights)
    ? `${whose} exchanged weights ${describeSpread(spread)}; the weights that stay at each site were not compared`
    : `${whose} models ${describeSpread(spread)}`
  return [`${who}; ${comparison}.`, result]
}

const hasOwnFigures = ({ accuracy, loss, metrics }: MemberReport) =>
  accuracy !== null || loss !== null || Object.keys(metrics).length > 0

const describeSpread = (spread: number) =>
  spread === 0 ? 'are equal' : `differ by ${(100 * spread).toPrecision(2)} % of their norm`

/** Scripts name a metric after its data, as in `val/loss` and `loss_train`. */
const heldOutSplit = /(?<![a-z])(?:val|valid|validation|eval|test)(?![a-z])/i
const trainingSplit = /(?<![a-z])train/i

function describeQuality(peers: readonly MemberReport[], samples: string): string {
  const honest = peers.filter((member) => member.honest)
  const scored = peers.filter(({ accuracy, loss }) => accuracy !== null || loss !== null)
  // One range must not mix figures of tests with figures of training.
  const tested = scored.filter(({ fromScript }) => fromScript !== 'training')
  const [shown, measured] = tested.length > 0 ? [tested, samples] : [scored, 'their last training samples']
  const accuracies = shown.flatMap(({ accuracy }) => accuracy ?? [])
  const losses = shown.flatMap(({ loss }) => loss ?? [])
  if (accuracies.length > 0)
    return `${honestPeers(accuracies.length, honest.length)} got ${range(accuracies, (value) => value.toFixed(4))} of ${measured} right`
  if (losses.length > 0)
    return `${honestPeers(losses.length, honest.length)} had a loss of ${range(losses, fourDigits)} on ${measured}`
  // A script may report only a metric of its own, such as the concordance of a survival model.
  const names = honest.flatMap(({ metrics }) => Object.keys(metrics))
  const name =
    names.find((one) => heldOutSplit.test(one)) ?? names.find((one) => !trainingSplit.test(one)) ?? names[0]
  if (name === undefined) return `${honestPeers(honest.length)} reported no metrics`
  const values = honest.flatMap(({ metrics }) => metrics[name] ?? [])
  return `${honestPeers(values.length, honest.length)} reported ${printable(name, 32)} ${range(values, fourDigits)}`
}

/** Follows "the". `count` of `all` honest peers have the figure. */
function honestPeers(count: number, all = count): string {
  const peers = count === 1 ? 'honest member' : `${count} honest members`
  return count < all ? `${peers} with this figure (of ${all})` : peers
}

/** An accuracy flatters a model that never finds a rare class. */
function rareClassLines({ pooledScores: [results] = [] }: RehearsalReport): string[] {
  const [rare] = results?.classes.toSorted((a, b) => a.positives - b.positives) ?? []
  if (!rare?.auc || !hasRareClass(results?.classes.map(({ positives }) => positives) ?? [])) return []
  const outputs = results?.needsCalibration ? ' with predict --no-calibration' : ''
  return [
    `The class "${classLabel(rare.name)}" is rare, so the accuracy says little. Its pooled AUC is ${estimateText(rare.auc)}, and its sensitivity ${figureText(rare.sensitivity)}${outputs}.`,
  ]
}

const fourDigits = (value: number) => value.toPrecision(4)

function range(values: readonly number[], format: (value: number) => string): string {
  const [least, most] = [format(Math.min(...values)), format(Math.max(...values))]
  return least === most ? least : `${least} to ${most}`
}
