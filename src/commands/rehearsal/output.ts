/** The output of a rehearsal: its first line, a live table of the members, and the result. */

import { uncheckedLabelLines } from '../../page/label-check-text.ts'
import { maxListedMembers } from '../../page/large-swarm.ts'
import type { DaemonStatus } from '../../status/status.ts'
import { printable } from '../../util/coded-error.ts'
import { alignColumns, asStaged, formatEpsilon, shownStep } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { outcomeLines } from '../../verdict/outcome.ts'
import { describeActivity } from '../shared/progress-line.ts'
import type { RehearsalMember } from './members.ts'
import type { MemberReport, RehearsalReport } from './report.ts'
import { clearHonest, reportAttacks } from './staged-attack.ts'

/** @param training what is trained, such as `mlp for 28 steps` */
export function introduction(members: number, attacks: readonly string[], training: string): string {
  const attackers =
    attacks.length === 0
      ? 'none of which attacks'
      : `${attacks.length} of which ${attacks.length === 1 ? 'attacks' : 'attack'} (${listAttacks(attacks, members)})`
  if (members === 1) return `One peer trains ${training}.`
  return `${members} peers as ${members} processes, ${attackers}, train ${training}.`
}

/** Among many members, an attack that several run is named once. */
const listAttacks = (attacks: readonly string[], members: number) =>
  (members > maxListedMembers ? [...new Set(attacks)] : attacks).join(', ')

const columnWidths = [8, 24, 12, 10, 46] as const

/** A terminal cannot redraw more lines than it shows, so of many members the table has those that lag most. */
export function statusTable(
  members: readonly Pick<RehearsalMember, 'name' | 'attack'>[],
  statuses: readonly (DaemonStatus | undefined)[],
): string[] {
  const all = members.map((member, i) => ({ ...member, status: statuses[i] }))
  const lagging = all
    .toSorted((a, b) => (a.status?.step ?? -1) - (b.status?.step ?? -1))
    .slice(0, maxListedMembers)
  return [
    row('peer', 'role', 'round', 'spread', 'doing'),
    ...all
      .filter((member) => lagging.includes(member))
      .map(({ name, attack = 'honest', status }) => {
        if (status === undefined) return row(name, attack, '', '', 'starting or ended')
        const { swarm, model } = status
        const spread = model === undefined ? '' : (model.after ?? model.before).toPrecision(3)
        return row(name, attack, `${shownStep(status)}/${swarm.steps}`, spread, describeActivity(status))
      }),
    ...(all.length > maxListedMembers
      ? [`and ${all.length - maxListedMembers} more; ${statusSummary(statuses)}`]
      : []),
  ]
}

function row(...cells: readonly string[]): string {
  return cells.map((cell, i) => cell.slice(0, columnWidths[i]).padEnd(columnWidths[i] ?? 0)).join(' ')
}

/** Returns the status of all members as one line. Used where the live table cannot be redrawn, as in a log file. */
export function statusSummary(statuses: readonly (DaemonStatus | undefined)[]): string {
  const present = statuses.filter((status) => status !== undefined)
  const steps = present.map(shownStep)
  const doing = present[0] === undefined ? 'starting' : describeActivity(present[0])
  const total = present[0]?.swarm.steps ?? 0
  const [slowest, fastest] = [Math.min(...steps, total), Math.max(...steps, 0)]
  const progress = slowest === fastest ? `step ${slowest}` : `steps ${slowest} to ${fastest}`
  return `${present.length} of ${statuses.length} peers up, ${progress} of ${total} | ${doing}`
}

/**
 * Returns the lines that end a rehearsal.
 *
 * @param conclusion the lines that state the result
 */
export function resultLines(report: RehearsalReport, conclusion = [resultSentence(report)]): string[] {
  const attacks = reportAttacks(report.peers)
  // All members name the same absent ones, each with counts of its own. The first count stands for all.
  const warnings = new Map<string, string>()
  for (const [i, member] of report.peers.entries())
    for (const { code, message, about } of member.warnings.filter((one) => !attacks.explained.has(one))) {
      // The member's own finding says more than the others' line about it.
      if (
        about !== member.peer &&
        report.peers.some((one) => one.peer === about && one.warnings.some((own) => own.about === about))
      )
        continue
      const other = report.peers.findIndex(
        ({ peer }) => peer !== member.peer && (peer === about || message.includes(`The member ${peer}`)),
      )
      const worded = report.peers[other]?.attack ? asStaged(message) : message
      const text = worded.replace(`The member ${report.peers[other]?.peer}`, `Peer ${other + 1}`)
      // A member's own warnings may share a code, as those of its script do.
      const key = other < 0 ? `${i} ${message}` : `${code} ${other}`
      const line = `${other < 0 ? `peer ${i + 1}: ` : ''}warning: ${printable(text, 1024)}`
      if (!warnings.has(key)) warnings.set(key, line)
    }
  const unchecked = uncheckedLabelLines(
    report.peers.map(({ labelCheck }, i) => ({ name: `peer ${i + 1}`, labelCheck })),
  )
  const isPrivate = report.peers.some(({ epsilon }) => epsilon !== null)
  const outcomes = outcomeLines(new Map(report.peers.map((peer, i) => [`peer ${i + 1}`, peer])), isPrivate)
  return [
    ...['', ...resultTable(report), '', ...unchecked, ...attacks.lines, ...warnings.values()],
    ...clearHonest(report.peers),
    ...conclusion,
    ...(outcomes.length === 0 ? [] : ['', ...outcomes]),
  ]
}

/** Returns a table with a row for each member. Columns in which no member has a value are left out. */
export function resultTable({ peers }: RehearsalReport): string[] {
  const metrics = [...new Set(peers.flatMap(({ metrics }) => Object.keys(metrics)))].filter(
    (name) => !['accuracy', 'loss', 'count'].includes(name),
  )
  const hasServers = new Set(peers.map(({ role }) => role)).size > 1
  const digits = (value: number | null | undefined) => (typeof value === 'number' ? fourDigits(value) : '')
  return alignColumns([
    [
      ...['peer', 'role', 'data', 'test samples', 'accuracy', 'loss'],
      ...[...metrics.map((name) => printable(name, 32)), 'backdoor success', 'epsilon', 'sent', 'per round'],
    ],
    ...peers.map((member, i) => [
      `peer ${i + 1}`,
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

/** Returns the result of a rehearsal in one sentence. */
export function resultSentence(report: RehearsalReport, samples = 'their test samples'): string {
  const { who, rules, got, took } = resultPhrases(report, samples)
  if (report.spread === null)
    return `${who}; ${rules}, learning diverged after ${took}; when last measured, the ${got}.`
  if (report.peers.length === 1) return `The ${got} after ${took}.`
  const spread = describeSpread(report.spread)
  const comparison = report.peers.some(({ honest, keepsWeights }) => honest && keepsWeights)
    ? `their exchanged weights ${spread}; the weights that stay at each site were not compared`
    : `their models ${spread}`
  return `${who}; ${rules}, the ${got} after ${took}, and ${comparison}.`
}

/** Returns the result of the demo in short lines, and the commands to try next. */
export function demoConclusion(report: RehearsalReport): string[] {
  const { spread, peers, swarm } = report
  const { who, rules, got, took } = resultPhrases(report, 'the test images')
  const lines = ['']
  if (spread === null)
    lines.push(`${who}; learning diverged after ${took}.`, `When last measured, the ${got}.`)
  else if (peers.length === 1) lines.push(`The ${got} after ${took}.`)
  else
    lines.push(
      `${who}; the honest peers' models ${describeSpread(spread)}.`,
      `Result: the ${got} after ${took}.`,
    )
  lines.push(`The swarm aggregated ${rules}.`, '', 'Next:')
  const next = (purpose: string, ...words: string[]) =>
    lines.push(`  ${medoidCommand(...words)}   # ${purpose}`)
  if (swarm.rule === 'average') next('the demo with the default defence', 'demo')
  else
    next(
      'the demo without a defence',
      'demo',
      '--rule',
      'average',
      '--model-rule',
      'average',
      '--attack',
      'ipm',
    )
  next('a swarm for your own training script', 'init', 'swarm.yaml', '--script')
  return lines
}

function resultPhrases({ swarm, peers, seconds }: RehearsalReport, samples: string) {
  const attacks = peers.flatMap(({ attack }) => attack ?? [])
  const steps = Math.max(...peers.map(({ honest, steps }) => (honest ? steps : 0)))
  return {
    who:
      attacks.length === 0
        ? `All ${peers.length} peers were honest`
        : `${attacks.length} of ${peers.length} peers attacked (${listAttacks(attacks, peers.length)})`,
    rules: `with ${swarm.rule} on gradients and ${swarm.modelRule} on models`,
    got: describeQuality(peers, samples),
    took: `${steps} rounds in ${seconds.toFixed(0)} s`,
  }
}

const describeSpread = (spread: number) =>
  spread === 0 ? 'are equal' : `differ by ${(100 * spread).toPrecision(2)} % of their norm`

function describeQuality(peers: readonly MemberReport[], samples: string): string {
  const scored = peers.filter(({ accuracy, loss }) => accuracy !== null || loss !== null)
  // One range must not mix figures of tests with figures of training.
  const tested = scored.filter(({ fromScript }) => fromScript !== 'training')
  const [shown, measured] = tested.length > 0 ? [tested, samples] : [scored, 'their last training samples']
  const accuracies = shown.flatMap(({ accuracy }) => accuracy ?? [])
  const losses = shown.flatMap(({ loss }) => loss ?? [])
  if (accuracies.length > 0)
    return `${honestPeers(accuracies.length)} got ${range(accuracies, (value) => value.toFixed(4))} of ${measured} right`
  if (losses.length > 0)
    return `${honestPeers(losses.length)} had a loss of ${range(losses, fourDigits)} on ${measured}`
  return `${honestPeers(peers.filter(({ honest }) => honest).length)} reported no loss or accuracy`
}

const honestPeers = (count: number) => (count === 1 ? 'honest peer' : `${count} honest peers`)

const fourDigits = (value: number) => value.toPrecision(4)

function range(values: readonly number[], format: (value: number) => string): string {
  const [least, most] = [format(Math.min(...values)), format(Math.max(...values))]
  return least === most ? least : `${least} to ${most}`
}
