/** The lines that `medoid up` prints at the start and at the end of a run. */

import { shortStanding } from '../../agreement/standing-text.ts'
import { describeCounts } from '../../attack/attack-log.ts'
import { formatAddresses } from '../../peer/network/invitation.ts'
import { groupOfUnit } from '../../privacy/unit.ts'
import { attendanceText } from '../../results/dashboard/attendance-text.ts'
import { labelCheckText } from '../../results/dashboard/label-check-text.ts'
import { isSummarised, listMembers } from '../../results/dashboard/large-swarm.ts'
import { namesIn, vouchText } from '../../results/dashboard/member-view.ts'
import { privacyText } from '../../results/dashboard/privacy-text.ts'
import { evaluationText, swarmLine } from '../../results/dashboard/progress-line.ts'
import { scoreLines } from '../../results/dashboard/scores/score-lines.ts'
import { resultsTable, sitesIn } from '../../results/dashboard/site-results.ts'
import type { DaemonReport, DaemonStatus } from '../../results/status/status.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import { shownStep } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { underLabel } from '../../util/terminal/terminal.ts'
import { concernLines, countMembers, foldWarnings } from './member-summary.ts'

/**
 * Returns the lines that are printed at the start. If this peer accepts connections, they end with the command that
 * others run to join.
 *
 * @param source options to append to that command, such as `--dataset PATH`
 */
export function startupLines(
  data: string,
  status: Pick<
    DaemonStatus,
    'peer' | 'names' | 'swarm' | 'addresses' | 'standing' | 'outsideProof' | 'attack' | 'privacy'
  >,
  source: readonly string[] = [],
): string[] {
  const { peer, swarm, addresses, standing, outsideProof, attack, privacy } = status
  const join = ['--join', formatAddresses([addresses]), '--swarm-id', swarm.id]
  if (privacy) join.push('--epsilon', `${privacy.limit}`)
  const group = privacy && groupOfUnit(privacy.unit)
  if (group) join.push('--unit', group)
  return [
    `swarm   ${swarm.name}: ${swarmLine(swarm)}`,
    `id      ${swarm.id}`,
    ...(status.names?.[peer] === undefined ? [] : [`name    ${status.names[peer]}`]),
    `peer    ${peer} in ${data}${attack === undefined ? '' : `, attacking: ${attack}`}`,
    ...(swarm.evaluators?.includes(peer) ? ['role    this member only evaluates, and never trains'] : []),
    ...addresses.map((address) => `listen  ${address}`),
    `proof   ${shortStanding(standing, outsideProof)}`,
    ...(privacy ? [`privacy ${privacyText(privacy)}`, `ledger  ${privacy.ledger}`] : []),
    addresses.length === 0
      ? 'listen  nowhere: this member only dials out'
      : `join    ${medoidCommand('up', ...join, ...(outsideProof ? ['--outside-proof'] : []), ...source)}`,
  ]
}

/** @param label begins the first line, and indents the others */
export function siteResultLines(status: DaemonStatus, label: string, isBrief = false): string[] {
  const { table = [], sentences = [] } = resultsTable(sitesIn(status), status, isBrief) ?? {}
  return underLabel(label, [...fitColumns(table, { indent: label.length }), ...sentences])
}

/** Returns a clause that begins with a comma, or nothing if the script has done its part. */
function scriptProblem({ failure, warnings = [] }: DaemonReport): string {
  const codes = warnings.map(({ code }) => code)
  if (failure?.code.startsWith('MODEL_TRAINER_')) return ', BUT the script failed at the end'
  if (codes.includes('MODEL_TRAINER_REPLACED') || codes.includes('MODEL_TRAINER_IGNORES_MODEL'))
    return ", BUT the script did not keep the swarm's model"
  if (codes.includes('MODEL_TRAINER_LOST_ROUND'))
    return ', BUT the script failed in a round and did not repeat it'
  return ''
}

function finalFigures({ evaluation, modelPath }: DaemonReport): string {
  if (modelPath === undefined || evaluation === undefined) return ''
  const { samples, fromScript } = evaluation
  if (samples !== 0) return `, ${evaluationText(evaluation)} on ${samples} test samples`
  // A peer may have no test samples, and a trainer's script need not count them.
  return fromScript === undefined ? '' : `, ${evaluationText(evaluation)}`
}

/** Programs parse this line. New clauses must follow the figures, and a script's problem must stay last. */
function doneLine(report: DaemonReport): string {
  // Restarts skip step numbers, so the number of the last step is not always a count.
  const last = shownStep(report)
  const observed = Math.min(last, report.step - (report.record?.unobservedSteps ?? 0))
  const skipped = observed < last ? `, ${observed} of ${last} rounds on record` : ''
  const { lostSteps = 0 } = report.record ?? {}
  const lost =
    lostSteps > 0 ? `, ${lostSteps} more ${lostSteps === 1 ? 'round' : 'rounds'} lost in a restart` : ''
  const took = `${observed - lostSteps} rounds, ${report.seconds.toFixed(0)} s after the start`
  return `done    ${took}${finalFigures(report)}${skipped}${lost}${scriptProblem(report)}`
}

export function endingLines({ ending }: DaemonStatus, label: string): string[] {
  if (!ending?.step) return []
  return [`${label}early by the members' vote, after ${ending.step} of ${ending.planned} rounds`]
}

/** Says who was absent, unless nobody was. */
export function attendanceLines(status: DaemonStatus, label: string, isBrief = false): string[] {
  const { attendance, swarm } = status
  const list = (peers: readonly string[]) =>
    isBrief ? listMembers(peers.map(namesIn(status))) : peers.map(namesIn(status)).sort().join(', ')
  const text = attendance && attendanceText(attendance, swarm.f, list)
  return text === undefined ? [] : [label + text]
}

/** A finding that the log has explained is only named again. */
function warningTexts(
  report: DaemonReport,
  data: string | undefined,
  hasWarned: (code: string) => boolean,
): string[] {
  const { logged = [], fresh = [] } = Object.groupBy(report.warnings ?? [], ({ code, about }) =>
    about !== undefined && hasWarned(code) ? 'logged' : 'fresh',
  )
  const command = medoidCommand('status', ...(data === undefined ? [] : ['--data', data]))
  const reminders = Array.from(
    Map.groupBy(logged, ({ code }) => code),
    ([code, findings]) => {
      const members = listMembers(findings.map(({ about = '' }) => namesIn(report)(about)))
      return `${code} still stands for ${members}; ${command} has the details`
    },
  )
  const texts = isSummarised(report.swarm)
    ? foldWarnings({ ...report, warnings: fresh })
    : fresh.map(({ message }) => message)
  return [...texts, ...reminders]
}

/**
 * @param data the state directory, for the commands that the lines suggest
 * @param hasWarned whether the log has shown a warning with this code
 */
export function conclusionLines(
  report: DaemonReport,
  data?: string,
  hasWarned: (code: string) => boolean = () => false,
): string[] {
  const { evaluation, modelPath, privacy, record, best } = report
  const isBrief = isSummarised(report.swarm)
  const lastLines = [
    ...(record
      ? [`record  ${record.path}: ${record.signers.length} vouch for this model, ${record.needed} needed`]
      : []),
    ...(record?.takeFrom?.length
      ? [`warning this model is ${vouchText(record, namesIn(report), isBrief)}`]
      : []),
    ...(best
      ? [
          `best    ${best.path}: round ${shownStep({ ...report, step: best.step })}, ${best.metric} ${Number(best.value.toPrecision(4))}`,
        ]
      : []),
    ...endingLines(report, 'ended   '),
    ...attendanceLines(report, 'absent  ', isBrief),
    ...(isBrief ? underLabel('members ', [countMembers(report), ...concernLines(report)]) : []),
    ...(report.attackCounts ? [`attack  ${describeCounts(report.attackCounts)}`] : []),
    ...(privacy ? [`privacy ${privacyText(privacy)}`] : []),
    ...siteResultLines(report, 'results ', isBrief),
    ...scoreLines(report.pooledScores, { label: 'scores  ', isBrief, data }),
    ...warningTexts(report, data, hasWarned).map((message) => `warning ${message}`),
    ...(report.labelCheck ? [`labels  ${labelCheckText(report.labelCheck)}`] : []),
    ...(isBrief
      ? [`more    ${medoidCommand('status', '--all')} lists every member, result and warning`]
      : []),
  ]
  if (modelPath === undefined || evaluation === undefined) return [doneLine(report), ...lastLines]
  const { common } = evaluation
  return [
    doneLine(report),
    ...(common === undefined ? [] : [`common  ${evaluationText(common)} on ${common.samples} test samples`]),
    `model   ${modelPath}`,
    ...lastLines,
  ]
}
