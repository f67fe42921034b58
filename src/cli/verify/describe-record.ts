/** Puts the findings about a record into sections, for the terminal and for a model card in Markdown. */

import type { PeerId } from '../../messaging/mesh.ts'
import { attendanceText } from '../../results/dashboard/attendance-text.ts'
import { scoreTables } from '../../results/dashboard/scores/score-tables.ts'
import { resultsTable } from '../../results/dashboard/site-results.ts'
import type { RecordFindings } from '../../results/record/check-record.ts'
import { effectiveSettings } from '../../results/record/effective-settings.ts'
import type { Journal } from '../../results/record/journal.ts'
import { countRounds } from '../../results/record/rounds.ts'
import type { PooledScores } from '../../results/scores/pooled-scores.ts'
import { printable } from '../../util/coded-error.ts'
import { alignColumns } from '../../util/format.ts'
import { briefLister, textsInBrief } from './describe-briefly.ts'
import { describeChecks } from './describe-checks.ts'
import { type MemberTexts, nameLister, roundsText, type Table, textsInFull } from './describe-members.ts'

interface Section {
  readonly title: string
  readonly sentences?: readonly string[]
  readonly table?: Table
}

const present = (all: readonly unknown[]) => all.filter((one) => typeof one === 'string')

/**
 * @param isPinned whether the user has named all members
 * @param isBrief whether to summarise the members
 */
export function describeRecord(findings: RecordFindings, isPinned: boolean, isBrief = false): Section[] {
  const { settings, members, rosters, f, step, firstWeights, setAside, unobservedRounds } = findings
  const { lackingRounds, attendance } = findings
  const lacking = countRounds(lackingRounds)
  const { continues } = settings
  const { steps } = settings.training
  const { agreement } = effectiveSettings(settings)
  const rule = agreement.rule ?? agreement.modelRule
  const texts = isBrief ? textsInBrief(findings) : textsInFull(findings)
  const { names } = texts
  const nameOf = (peer: PeerId) => names([peer])
  const tallied = members.flatMap(({ peer, name }) =>
    name && !settings.membership.names?.[peer] ? peer : [],
  )
  const model =
    typeof settings.model === 'number' ? `${settings.model} parameters` : `model ${settings.model}`
  const run = [
    `Swarm ${settings.name}, founded by ${nameOf(findings.founder)}: ${model}, protocol ${agreement.protocol}${rule ? `, rule ${rule}` : ''}.`,
    `Swarm id ${findings.swarm}`,
    `Roster ${findings.roster}`,
    !isPinned &&
      'Anybody can found a swarm with these names. To confirm the keys of all members, ask one whom you trust for the roster, and pass it as --roster.',
    tallied.length > 0 &&
      'The proofs are about peer ids. Names that the settings do not list are only observed.',
    continues &&
      `It continues the swarm ${continues.swarm} after round ${continues.step}, with the record ${findings.previousRecords.join(' or ') || 'unknown'}.`,
    ...rosters.map(
      (one, i) =>
        `${i > 0 ? 'Then' : isBrief ? 'The roster has' : 'Members'} ${names(one.members)}, with f = ${one.f}.`,
    ),
    ...texts.equivocations,
    ...texts.evaluators,
    ...texts.vouching,
    setAside.length > 0 &&
      `Not counted, because it is malformed or not from a member: the statement of ${names(setAside)}.`,
  ]
  const absences = attendance && attendanceText(attendance, f, names)
  const weightSum = members.reduce((sum, { observed }) => sum + (observed.meanWeight ?? 0), 0)
  const observed = [
    tallied.length > 0 &&
      `The names ${isBrief ? 'of ' : ''}${names(tallied)} are those that more than f members report.`,
    step !== undefined && `The run ended after round ${Math.min(step, steps)} of ${steps}.`,
    step !== undefined &&
      step > steps &&
      `After a restart, the last round was signed under the number ${step}.`,
    attendance && `Attendance: ${absences ?? 'all members were there from the start to the end'}.`,
    attendance &&
      continues &&
      `That covers only the rounds after ${continues.step}. Earlier runs have their own records.`,
    findings.isAttendanceUnknown && `Attendance: unknown, because fewer than ${2 * f + 1} signers state it.`,
    lackingRounds.length > 0 &&
      `The model lacks ${lacking} ${lacking === 1 ? 'round' : 'rounds'} (${roundsText(lackingRounds)}), which a restart has lost or skipped.`,
    unobservedRounds.length > 0 &&
      (countRounds(unobservedRounds) === 1
        ? `Who trained in round ${roundsText(unobservedRounds)} is unknown: too few signers have observed it. If a restart has skipped it, nobody did.`
        : `Who trained in the rounds ${roundsText(unobservedRounds)} is unknown: too few signers have observed them. If a restart has skipped them, nobody did.`),
    firstWeights && `The initial weights were ${firstWeights}.`,
    ...texts.observations,
    !isBrief &&
      weightSum > 1.005 &&
      'The mean weights can add up to more than 1: they are factors on the updates, not shares of the model.',
  ]
  return [
    { title: 'Proven by signatures', sentences: present(run) },
    {
      title: 'Observed by the members, not proven',
      sentences: present(observed),
      table: texts.work,
    },
    {
      title: 'Stated by each member about itself',
      sentences: texts.admissions,
      table: texts.statements,
    },
    describeLineage(findings, texts),
  ]
}

function describeLineage(findings: RecordFindings, { names, totals }: MemberTexts): Section {
  const { settings, lineage } = findings
  const { earlier, unknownUntil, origin, members } = lineage
  const uncovered = 'Any training before that is unknown, and no epsilon here covers it.'
  const origins = {
    seed: 'The model began with random weights.',
    script: `The model began with the weights of a script or learner. ${uncovered}`,
    onnx: `The model began with the weights in ${settings.model}. ${uncovered}`,
    weights: `The model began with the weights in ${settings.weights}. Who trained those, and at what epsilon, is unknown: ask for their record.`,
  }
  const gone = settings.continues?.members.filter((peer) => !members.some((one) => one.peer === peer)) ?? []
  const sentences = [
    origins[origin],
    unknownUntil &&
      `Who trained in the rounds up to ${unknownUntil}, and at what epsilon, is unknown: ask for round-${unknownUntil}/record.json.`,
    earlier.some(({ isPrivate }) => isPrivate) &&
      "The table adds up the runs' epsilons. A member's ledger, which its budget limits, can prove a lower total.",
    gone.length > 0 && `Earlier runs also had the members ${names(gone)}.`,
    ...earlier
      .toReversed()
      .map(
        ({ swarm, continues, step, isPrivate, members }) =>
          `Rounds ${(continues?.step ?? 0) + 1} to ${step}${settings.studyRun ? ` of the swarm ${swarm}` : ''}, ${isPrivate ? 'with' : 'without'} privacy, had the members ${names(members.map(({ peer }) => peer))}.`,
      ),
  ]
  return {
    title: 'All runs that trained the model, as observed and stated',
    sentences: present(sentences),
    table: totals,
  }
}

const safe = (text: string) => printable(text, Number.POSITIVE_INFINITY)

export function recordLines(sections: readonly Section[]): string[] {
  return sections.flatMap(({ title, sentences = [], table = [] }) => [
    title,
    ...[...sentences, ...alignColumns(table)].map((line) => `  ${safe(line)}`),
  ])
}

function resultsBySite(
  findings: RecordFindings,
  own: Journal['result'],
  published: Journal['published'],
  isBrief: boolean,
): Section | undefined {
  const { members, settings, step = settings.training.steps } = findings
  const names = nameLister(findings)
  const mine = own && { ...own, step, accuracy: own.metrics.accuracy ?? null, loss: own.metrics.loss ?? null }
  const sites = members
    .filter(({ isMember }) => isMember)
    .map(({ peer }) => ({
      name: names([peer]),
      self: peer === own?.peer,
      isUnpublished: !published?.[peer],
      evaluatesOnly: settings.membership.evaluators?.includes(peer),
      measurement: peer === own?.peer ? mine : published?.[peer],
    }))
  const results = resultsTable(sites, { step }, isBrief)
  return results && { title: "Results of each member's model on its test data, not signed", ...results }
}

function scoreSections(results: PooledScores, isBrief: boolean): Section[] {
  const { subject, ranking, decisions, sites, sentences } = scoreTables(results)
  const pooled = { title: `Results on all ${subject}, not signed`, sentences, table: ranking }
  if (ranking.length === 0) return [pooled]
  return [
    pooled,
    { title: 'Sensitivity and specificity on those cases', table: decisions },
    ...(isBrief ? [] : [{ title: 'Those cases at each site', table: sites }]),
  ]
}

/** A card is passed on, so it has only what members have published. A removed member's training stays in the model. */
function reportedFindings(findings: RecordFindings, journal: Partial<Journal>, isBrief: boolean): Section {
  const peers = findings.members.map(({ peer }) => peer)
  return {
    title: 'Findings that members published about their own data, not signed',
    sentences: describeChecks(journal, peers, isBrief ? briefLister(findings) : nameLister(findings)),
  }
}

/**
 * @param result this member's measurement of the model, if there is one
 * @param details the sections in full, if `sections` only summarises the members. They follow in an appendix
 */
export function modelCard(
  findings: RecordFindings,
  sections: readonly Section[],
  result: Journal['result'],
  journal: Partial<Journal> & { readonly pooledScores?: readonly PooledScores[] },
  details?: readonly Section[],
): string {
  const { settings } = findings
  const title = "Results on one member's test data, not signed"
  const metrics = Object.entries(result?.metrics ?? {}).map(([name, value]) => [
    name,
    `${Number(value.toPrecision(4))}`,
  ])
  const samples = result?.samples ? [['test samples', `${result.samples}`]] : []
  const results: Section = settings.privacy
    ? { title, sentences: ['They are left out, because no epsilon covers them.'] }
    : metrics.length === 0
      ? { title, sentences: ['There is no measurement of these weights beside the record.'] }
      : { title, table: [['metric', 'value'], ...metrics, ...samples] }
  const text = (raw: string) => safe(raw).replace(/[\\`*_[\]<>|&~$]/g, '\\$&')
  const row = (cells: readonly string[]) => `| ${cells.map(text).join(' | ')} |`
  const bySite = (isBrief: boolean) =>
    settings.privacy
      ? []
      : [
          resultsBySite(findings, result, journal.published, isBrief) ?? [],
          (journal.pooledScores ?? []).flatMap((results) => scoreSections(results, isBrief)),
          reportedFindings(findings, journal, isBrief),
        ].flat()
  const blocksOf = (all: readonly Section[]) =>
    all.flatMap(({ title, sentences = [], table: [head, ...rows] = [] }) => [
      `## ${title}`,
      sentences.map((one) => `- ${text(one)}`).join('\n'),
      head ? [head, head.map(() => '---'), ...rows].map(row).join('\n') : '',
    ])
  const blocks = blocksOf([results, ...bySite(details !== undefined), ...sections])
  const appendix = details ? ['# Appendix: every member', ...blocksOf([...bySite(false), ...details])] : []
  const json = `## Settings\n\n    ${safe(JSON.stringify(effectiveSettings(settings)))}`
  return `${[`# Model card: ${text(settings.name)}`, ...blocks, json, ...appendix].filter(Boolean).join('\n\n')}\n`
}
