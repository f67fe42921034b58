/** Makes one row of a study's table from the run's entry in the history and from its state directory. */

import type { PeerId } from '../../messaging/mesh.ts'
import { figuresOf } from '../../results/dashboard/figures.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { obstacleToPooling, pool, type SiteResult } from '../../results/dashboard/site-results.ts'
import type {
  ComparedRun,
  RunFlag,
  SiteFigures,
  SiteInRun,
  SiteSpending,
  TrainersFigures,
} from '../../results/dashboard/study/results.ts'
import { countRounds } from '../../results/record/rounds.ts'
import { trainedRounds } from '../../results/record/summarise-run.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import type { ConfigValue } from '../../settings/config.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { shownStep } from '../../util/format.ts'
import { valueAt } from '../../util/settings-table.ts'
import { findScriptFlags } from '../fidelity/script-flags.ts'
import { variedAmong } from '../fidelity/site-remarks.ts'
import { idleSettingFlags } from '../fidelity/varied-settings.ts'
import { hasResult, inputNames, type StudyHistory, type StudyRun } from '../history.ts'
import { newSiteFlags } from '../membership/describe-change.ts'
import { listedName, sitesEver, sitesOfRun, studyOfRun } from '../membership/site-lists.ts'
import { fetchedCause, localTensorFlags } from '../missed/flags.ts'
import type { Study } from '../study-file.ts'
import { absenceFlags, describeAbsence } from './absence.ts'
import { findOutsiders } from './outsiders.ts'
import { presentMembers, type RunEvidence } from './run-evidence.ts'
import { findRunFlags } from './run-flags.ts'

/** A whole peer id would be too wide for the title of a column. */
export const siteLabel = (study: Study, peer: PeerId): string => listedName(study, peer) ?? shortPeer(peer)

/** A cause begins with the whole id of a site that has no name. */
function withSiteLabel(study: Study, cause: string | undefined): string | undefined {
  const peer = sitesEver(study).find((one) => cause?.startsWith(`${one}: `))
  return peer === undefined ? cause : `${siteLabel(study, peer)}${cause?.slice(peer.length)}`
}

/**
 * @param found the result of `readRunEvidence`, or its error
 * @param earlier the rows of the earlier runs
 */
export function compareRun(
  { study, isRunning, runs }: Pick<StudyHistory, 'study' | 'isRunning' | 'runs'>,
  run: StudyRun,
  found: RunEvidence | Error | undefined,
  earlier: readonly ComparedRun[] = [],
): ComparedRun {
  const evidence = found instanceof Error ? undefined : found
  const { status } = evidence ?? {}
  const peers = [...new Set([...sitesOfRun(study, run), ...(status?.members.map(({ peer }) => peer) ?? [])])]
  const { from, evaluates } = run.request
  const trainedIn = (evaluates && runs.find(({ number }) => number === from)) || run
  const { leftOut } = trainedIn.request
  const nameOf = (peer: PeerId) => siteLabel(study, peer)
  const heldOut = trainedIn === run ? [leftOut] : findOutsiders({ study, runs }, trainedIn, earlier, nameOf)
  const isHeldOut = (peer: PeerId) => heldOut.includes(peer)
  const results = peers.map((peer) => ({
    ...resultOf(peer, siteLabel(study, peer), status),
    ...(isHeldOut(peer) && { evaluatesOnly: true }),
  }))
  const sites = peers.map(
    (peer, i): SiteInRun => ({
      name: siteLabel(study, peer),
      role: isHeldOut(peer) ? 'held-out' : 'trainer',
      ...run.sites[peer],
      cause: withSiteLabel(study, run.sites[peer]?.cause),
      ...(run.sites[peer]?.unread && { unread: variedAmong(study, run.sites[peer].unread) }),
      trainedRounds: evidence && (evaluates || isHeldOut(peer) ? 0 : countTrained(peer, evidence)),
      result: siteFigures(results[i]),
    }),
  )
  const isStopped = !isRunning && (run.state === 'running' || run.state === 'waiting')
  return {
    number: run.number,
    state: isStopped ? 'stopped' : run.fetched ? 'finished' : run.state,
    cause: run.fetched
      ? fetchedCause(run.state, withSiteLabel(study, run.cause))
      : withSiteLabel(study, run.cause),
    ...requestedSettings(studyOfRun(study, run), run),
    heldOut: leftOut && siteLabel(study, leftOut),
    sites,
    ...(evidence && {
      round: shownStep(evidence.status),
      rounds: evidence.status.swarm.steps,
      trainers: combineTrainers(results, evidence.status.swarm.steps),
      ...(evidence.status.pooledScores && { pooledScores: evidence.status.pooledScores }),
      closingSpread: status?.phase === 'done' ? status.model?.before : undefined,
      hasEqualWeights: hasEqualWeights(evidence),
      weights: evidence.signed.get(evidence.status.peer)?.weights ?? evidence.status.record?.digest,
      attendance: describeAbsence(evidence, nameOf),
      privacy: spendingIn(evidence.status),
    }),
    flags: [
      ...(evidence ? [...absenceFlags(evidence, nameOf), ...findRunFlags(run, evidence, nameOf)] : []),
      ...localTensorFlags(run, nameOf, evidence?.hasLocalTensors),
      ...newSiteFlags(study, run),
      ...idleSettingFlags(study, run),
      ...findScriptFlags(sites),
      ...newInputFlags(sites),
      ...unreadableFlags(run, found),
    ],
    warnings: (status?.warnings ?? []).map(({ code, message }) => ({ code, message })),
  }
}

/** Does not resolve the settings, because a refused run has none that are valid. */
function requestedSettings({ terms, settings }: Study, { request }: StudyRun) {
  const defaults = Object.keys(terms.vary)
    .map((path) => [path, valueAt(settings, path.split('.'))])
    .filter(([, value]) => value !== undefined)
  const { f = settings.f, ...values }: Record<string, ConfigValue> = {
    ...Object.fromEntries(defaults),
    ...request.set,
  }
  return {
    settings: Object.fromEntries(Object.entries(values).map(([path, value]) => [path, asCell(value)])),
    f: request.leftOut === undefined ? Number(f) : terms.leaveOneOut?.f,
    ...(request.evaluates ? { evaluates: request.from } : { from: request.from }),
  }
}

const asCell = (value: ConfigValue) => (Array.isArray(value) ? JSON.stringify(value) : value)

function resultOf(peer: PeerId, name: string, status: DaemonStatus | undefined): SiteResult {
  const member = status?.members.find((one) => one.peer === peer)
  const measurement = member?.self ? status?.evaluation : member?.published
  if (status === undefined || measurement === undefined) return { name }
  const step = shownStep({ step: measurement.step, swarm: status.swarm })
  return { ...member, name, measurement: { ...measurement, step } }
}

function spendingIn({ privacy }: DaemonStatus): SiteSpending | undefined {
  return (
    privacy && {
      epsilon: privacy.epsilon,
      limit: privacy.limit,
      total: privacy.total,
      budget: privacy.budget,
    }
  )
}

function siteFigures(result: SiteResult | undefined): SiteFigures | undefined {
  if (result?.measurement === undefined) return undefined
  const { step: round, samples } = result.measurement
  // Figures of training keep their own names, so that they share no column with tests.
  return { round, samples, metrics: figuresOf({ ...result.measurement, neverEvaluates: false }) }
}

function combineTrainers(results: readonly SiteResult[], lastRound: number): TrainersFigures | undefined {
  const final = results.filter(
    (site) =>
      !site.evaluatesOnly && site.measurement?.step === lastRound && obstacleToPooling(site) === undefined,
  )
  const summary = pool(final, lastRound)
  if (summary === undefined) return undefined
  const { samples, metrics, meansOfSites = [] } = summary
  return { sites: final.map(({ name }) => name), round: lastRound, samples, metrics, meansOfSites }
}

/** Prefers the signed record, which is the same at all sites and also covers this site's absences. */
function countTrained(peer: PeerId, { status, journal, signed }: RunEvidence): number | undefined {
  if (status.attendance?.absentThroughout.includes(peer)) return 0
  const seen = [...signed.values()].flatMap(({ members }) => members.find((one) => one.peer === peer) ?? [])
  // The journal lacks this site's absences and its last second before a crash. Those rounds are unknown, not untrained.
  const isComplete = status.step > 0 && countRounds(journal?.watched ?? []) >= shownStep(status)
  const noted = isComplete ? journal?.members.find((one) => one.peer === peer)?.trained : undefined
  return trainedRounds(seen, status.swarm.f) ?? noted
}

function hasEqualWeights(evidence: RunEvidence): boolean | undefined {
  const digests = new Set(presentMembers(evidence).map((peer) => evidence.signed.get(peer)?.weights))
  return digests.size === 0 || digests.has(undefined) ? undefined : digests.size === 1
}

function newInputFlags(sites: readonly SiteInRun[]): RunFlag[] {
  return inputNames.flatMap((input): RunFlag[] => {
    const names = sites.filter(({ newInputs }) => newInputs?.includes(input)).map(({ name }) => name)
    if (names.length === 0) return []
    return [
      { kind: `new ${input}`, text: `${names.join(', ')} changed --${input} before or during this run.` },
    ]
  })
}

function unreadableFlags(run: StudyRun, found: RunEvidence | Error | undefined): RunFlag[] {
  if (found instanceof Error)
    return [{ kind: 'unreadable', text: `its state directory is damaged: ${reasonOf(found)}` }]
  if (found === undefined && hasResult(run))
    return [{ kind: 'unreadable', text: 'its state directory has been moved, or lacks files.' }]
  return []
}
