/**
 * The daemon: one peer of one swarm, from reading its key to saving the trained model. Start reading at `run`, which
 * finds the swarm, admits the members, and then trains.
 */

import { minimumOf } from '../data/common/minimum-count.ts'
import type { PeerId } from '../messaging/mesh.ts'
import { isLargeSwarm } from '../messaging/relay-times.ts'
import { requireEngine } from '../model/engines/choose-engine.ts'
import { turnTf32Off } from '../model/engines/tf32.ts'
import type { Learner } from '../model/learner.ts'
import { Trainer } from '../model/trainer/trainer.ts'
import { watchDuplicateKeys } from '../peer/membership/duplicate-key.ts'
import { openPublishedMetrics } from '../peer/services/published-metrics.ts'
import { hasTimetable } from '../settings/defences.ts'
import { openBestRound, parseBestMetric } from '../state/best-round.ts'
import { stateError } from '../state/errors.ts'
import { settleReadingOfRun } from '../state/isolated-records.ts'
import { readMembership, writeChanges } from '../state/state-directory.ts'
import type { DaemonReport } from '../status/status.ts'
import { allowsAbsence } from '../swarm-file/absent-members.ts'
import { describeEarlierMembers } from '../swarm-file/earlier-members.ts'
import { equalWeightsWarning, idleAttackWarnings, idleModelWarnings } from '../swarm-file/idle-settings.ts'
import { howToPause } from '../swarm-file/pausing.ts'
import { canChangeRoster } from '../swarm-file/resize-swarm.ts'
import { withOwnRule } from '../swarm-file/resolve-swarm.ts'
import { withStoredReading } from '../swarm-file/swarm-file.ts'
import { Cleanup } from '../util/cleanup.ts'
import type { CodedError } from '../util/coded-error.ts'
import { withoutCredentials } from '../util/credentials.ts'
import { logLineOf } from '../util/log.ts'
import { daemonError } from './errors.ts'
import { lateAttackWarnings } from './learner/attacker.ts'
import { compareStatedFacts, requireSignedFacts } from './learner/compare-stated-facts.ts'
import { makeFirstModel } from './learner/first-model.ts'
import { type OwnFirstModel, openOwnFirstModel } from './learner/own-first-model.ts'
import type { MemberPrivacy } from './learner/private-run.ts'
import { restoreScriptModel } from './learner/script-model.ts'
import { findSwarm, type KnownSwarm, type SwarmOrigin } from './membership/find-swarm.ts'
import { type GatheredSwarm, gatherMembers } from './membership/gather-members.ts'
import { ownName, withNames } from './membership/member-names.ts'
import { RosterService } from './membership/roster-service.ts'
import { tellOfOtherFact } from './membership/stopped-joiner.ts'
import { announceReturn } from './run/announce-return.ts'
import { limitOldGeneration, limitYoungGeneration } from './run/heap-growth.ts'
import { openEnding } from './run/open-ending.ts'
import { openFindings } from './run/open-findings.ts'
import { hasLargeModel } from './run/open-memory.ts'
import { openNotes } from './run/open-notes.ts'
import { trainAcrossRosters } from './run/train-across-rosters.ts'
import { findMembersNearby, openLocalNetwork } from './start/local-network.ts'
import { admissionFault, openPeer, type PeerContext } from './start/open-peer.ts'
import { openPrivacy } from './start/open-privacy.ts'
import { type CompleteOptions, completeOptions, type DaemonOptions } from './start/options.ts'
import { checkBeforeStart, checkMachineBeforeStart } from './start/preflight.ts'
import { canBreakConstraints, checkLocalTensorsStay, checkScriptStatistics } from './start/script-fit.ts'
import { warnOfOpenSwarm } from './start/warn-of-open-swarm.ts'
import { type RosterControl, serveControl } from './status/control-socket.ts'
import { MetricMinimum } from './status/metric-minimum.ts'
import { type RunFacts, StatusTracker } from './status/status-tracker.ts'

/**
 * Runs a peer until its model is trained and no other member needs this peer any more. If training diverges,
 * `failure` in the report contains the error.
 *
 * @throws AGREEMENT_OUTSIDE_PROOF, AGREEMENT_UNPROVEN_RULE, AGREEMENT_IMPOSSIBLE if the guard refuses the swarm
 * @throws DAEMON_ALREADY_BEGAN, DAEMON_TOO_FAR_BEHIND if this peer was away, and the protocol does not let
 *   members return
 * @throws DAEMON_REMOVED if the members remove this peer, DAEMON_KEY_IN_USE if another process has its key
 * @throws DAEMON_CANNOT_RECORD if the disk is full
 * @throws PRIVACY_* if the run could break this member's promise of privacy
 * @throws the reason of `signal`, and other PEER_*, SWARM_*, DAEMON_*, MODEL_* and DATA_* errors
 */
export async function runDaemon(options: DaemonOptions): Promise<DaemonReport> {
  const cleanup = new Cleanup()
  try {
    return await run(completeOptions(options), cleanup)
  } finally {
    await cleanup.run()
  }
}

/** A peer that `runDaemon` would start. */
export interface CheckedStart {
  readonly swarm: KnownSwarm
  readonly peer: PeerId
  readonly learner: Learner | undefined
}

/**
 * Does what `runDaemon` does before it asks for admission, and throws the same errors. It writes to the state directory,
 * but to no ledger.
 */
export async function checkStart(options: DaemonOptions): Promise<CheckedStart> {
  const cleanup = new Cleanup()
  try {
    const { peer, swarm } = await prepare(completeOptions(options), cleanup, { isDry: true })
    await openPrivacy(peer, swarm, { isDry: true })
    return { swarm, peer: peer.identity.peer, learner: peer.options.learner }
  } finally {
    await cleanup.run()
  }
}

/** Finds the swarm, and checks that this peer can take part. */
async function prepare(given: CompleteOptions, cleanup: Cleanup, { isDry = false } = {}) {
  const metric = given.best === undefined ? undefined : parseBestMetric(given.best)
  const opened = await findMembersNearby(await openPeer(given, cleanup))
  const found = await findSwarm({ ...opened, origin: await settleModel(opened) })
  if (found.settings.privacy !== undefined) await turnTf32Off()
  const { data, log, names } = opened
  for (const entry of Object.entries(found.settings.membership.names ?? {})) names.set(...entry)
  const name = await ownName(data, found.settings, opened.identity.peer, given.name)
  if (name !== undefined) names.set(opened.identity.peer, name)
  const endAnnouncing =
    given.learner === undefined && !isDry ? await announceReturn(opened, found) : undefined
  const options = { ...opened.options, name, learner: given.learner ?? (await given.learnerFor?.(found)) }
  // Other columns also change the facts and the model's size, whose errors would hide the cause.
  if (options.learner instanceof Trainer) checkScriptStatistics(found, options.learner)
  if (options.learner instanceof Trainer && canBreakConstraints(found)) options.learner.watchConstraints()
  if (options.learner instanceof Trainer) checkLocalTensorsStay(found, opened.identity.peer, options.learner)
  if (options.learner === undefined && found.settings.config !== undefined)
    log.warn('the setting config has no effect, because only a script of --trainer reads it')
  if (options.learner === undefined)
    for (const warning of idleModelWarnings(found)) log.warn(...logLineOf(warning))
  if (options.attack !== undefined)
    for (const warning of idleAttackWarnings(options.attack.kind, found)) log.warn(...logLineOf(warning))
  const ofWeights = options.learner instanceof Trainer ? equalWeightsWarning(found) : undefined
  // Members do not learn each other's sizes, which may well be equal. So this is no warning.
  if (ofWeights !== undefined) log.info(...logLineOf(ofWeights))
  await requireSignedFacts(found.settings, options.learner, log, async (fact) => {
    const { origin } = options
    if (origin.kind === 'join' && !isDry) await tellOfOtherFact(await opened.openHost(), origin.address, fact)
  })
  const reading = await settleReadingOfRun(withOwnRule(found, given.ownRule), data, log)
  const swarm = await restoreScriptModel(reading, options.learner, {
    data,
    isFounding: given.origin.kind === 'found',
  })
  if (metric !== undefined && swarm.settings.evaluation.everySteps === 0) {
    const reason =
      'the swarm has evaluation.everySteps: 0, so only its last round is measured. Leave out --best'
    throw stateError({ code: 'DAEMON_BAD_METRIC', metric: metric.name, reason })
  }
  if (metric !== undefined && swarm.settings.privacy !== undefined)
    log.warn(
      'the choice of the best round is NOT private, because it has no noise; share only the last round',
    )
  const best = metric && (await openBestRound(data, metric, log))
  const facts = checkBeforeStart(swarm, opened.identity.peer, options)
  const isEvaluator = swarm.plan.evaluators?.has(opened.identity.peer)
  const dataWarnings = await checkMachineBeforeStart(swarm, options, isEvaluator)
  const unusedCard = options.learner === undefined && (await requireEngine(options.backend))
  if (unusedCard) log.warn(unusedCard)
  return { peer: { ...opened, options }, swarm, facts, best, dataWarnings, endAnnouncing }
}

async function run(options: CompleteOptions, cleanup: Cleanup): Promise<DaemonReport> {
  const startedAt = performance.now()
  const { peer, swarm, facts, best, dataWarnings, endAnnouncing } = await prepare(options, cleanup)
  let votes: RosterControl | undefined
  const { tracker, privacy } = await startStatus(peer, swarm, facts, () => votes)
  const isFounding = options.origin.kind === 'found' && swarm.membership === undefined && swarm.settings.n > 1
  const note = isFounding && describeEarlierMembers(swarm, swarm.document.description)
  // Only a swarm that names no edition may be meant for earlier releases. A joiner that is too old says so itself.
  if (note) peer.log[swarm.settings.edition === undefined ? 'info' : 'debug'](note)
  const ownFirstModel = await openOwnFirstModel(peer, swarm)
  const gathered = await admitMembers(peer, swarm, tracker, ownFirstModel)
  const rosters = await openRosters(peer, swarm, gathered)
  await compareStatedFacts(await peer.openHost(), swarm.settings, peer.options.learner)
  const ending = await openEnding(peer, swarm, rosters, gathered)
  tracker.ending = ending.status
  await endAnnouncing?.()
  const { pace, voteEnd } = await openNotes(peer, swarm, gathered, tracker, ending)
  votes = {
    request: (one) => rosters.request(one),
    withdraw: (id) => rosters.withdraw(id),
    votePatience: (voteMs) => pace.vote({ voteMs }),
    voteRoundLimit: (limitVoteMs) => pace.vote({ limitVoteMs }),
    voteEnd,
  }
  await openFindings(peer, tracker.findings, rosters, {
    run: gathered.membership.signed.roster.run,
    previousRun: swarm.settings.continues?.run,
    hasLeftStoredRun: swarm.isContinuing === true,
  })
  tracker.warnings = () =>
    warningsOf(peer, swarm, tracker, [...dataWarnings, ...pace.warnings, ...(ownFirstModel?.warnings ?? [])])
  tracker.setRosterSource(() => rosters.status())
  const outcome = await trainAcrossRosters({
    ...gathered,
    peer,
    swarm,
    tracker,
    rosters,
    privacy,
    pace,
    ending,
    best,
    ownFirstModel,
  })
  tracker.findings.review()
  const report = {
    ...tracker.status(),
    ...outcome,
    ...(best && { best: best.report() }),
    seconds: (performance.now() - startedAt) / 1000,
  }
  if (options.onFinished === undefined) return report
  const afterScript = peer.options.learner instanceof Trainer ? ', once its script has exited' : ''
  tracker.enterPhase('done', `completing its own results${afterScript}`)
  // Members may ask for the next run already. They retry if nobody answers, but not if they hear of this run.
  await gathered.server.close()
  await options.onFinished(report)
  return report
}

/** Attendance is judged over the whole run, and so only at its end. */
function warningsOf(
  { options: { learner }, names, identity }: PeerContext,
  swarm: KnownSwarm,
  tracker: StatusTracker,
  further: readonly CodedError[],
) {
  const { training, continues } = swarm.settings
  const steps = Math.min(tracker.step, training.steps) - (continues?.step ?? 0)
  const run = {
    steps,
    howToPause: howToPause(swarm),
    isAsynchronous: swarm.plan.policy !== 'synchronous',
    hasRoundLimit: hasTimetable(swarm.settings),
    absent: tracker.attendance()?.absentThroughout,
  }
  const ofRun = tracker.isDone
    ? [...tracker.histories.missWarnings(run), ...lateAttackWarnings(swarm, tracker, identity.peer)]
    : []
  const ofScript = learner instanceof Trainer ? learner.warnings.all : []
  const others = [...ofRun, ...further, ...ofScript].map(({ code, message }) => ({ code, message }))
  return [...others, ...tracker.findings.all].map(({ message, ...rest }) => ({
    ...rest,
    message: withoutCredentials(withNames(message, names)),
  }))
}

/**
 * Creates the founder's initial model file. Returns `options.origin`, with the file's digest added to the settings.
 *
 * Creates no file in these cases:
 * - This peer is not the founder, or continues a run.
 * - The caller supplies its own learner.
 * - The model needs no file.
 */
async function settleModel({ options, data, log, signal }: PeerContext): Promise<SwarmOrigin> {
  const { origin, dataset, backend, learner, learnerFor } = options
  if (origin.kind !== 'found' || origin.swarm.settings.continues !== undefined) return origin
  if ((learner ?? learnerFor) !== undefined) {
    const stored = (await readMembership(data))?.document.description
    return { kind: 'found', swarm: withStoredReading(stored, origin.swarm) }
  }
  const onWarning = (sentence: string) => log.warn(sentence)
  const minimum = minimumOf(origin.swarm.settings, options.minCount, onWarning)
  return {
    kind: 'found',
    swarm: await makeFirstModel(origin.swarm, { data, dataset, backend, minimum, onWarning, signal }),
  }
}

/** Opens the ledger and the host, and begins to answer status requests. */
async function startStatus(
  peer: PeerContext,
  swarm: KnownSwarm,
  facts: RunFacts,
  votes: () => RosterControl | undefined,
): Promise<{ readonly tracker: StatusTracker; readonly privacy: MemberPrivacy | undefined }> {
  const { options, faults, cleanup } = peer
  const privacy = await openPrivacy(peer, swarm)
  const host = await peer.openHost()
  const isPublishing = options.publishMetrics === true && privacy === undefined
  const onReceived = options.onPublished
  const metrics = await openPublishedMetrics(host, { isPublishing, warn: peer.log.warn, onReceived })
  await openLocalNetwork(peer, host, swarm.id)
  const tracker = new StatusTracker(facts, {
    addresses: () => host.addresses(),
    link: (member) => host.links.to(member),
    bytes: () => host.bytes(),
    faults: () => faults.counts(),
    bytesByPeer: () => host.meter.bytesByPeer(),
    published: metrics,
    leadMetric: options.best && parseBestMetric(options.best).name,
    names: peer.names,
    privacy: () => privacy?.status(),
  })
  tracker.scriptEvaluates = options.learner instanceof Trainer && options.learner.evaluates
  cleanup.add(metrics.settle)
  const minimum = new MetricMinimum(minimumOf(swarm.settings, options.minCount, peer.log.warn))
  tracker.findings.mayPublish = (evaluation) => isPublishing && minimum.allows(evaluation)
  tracker.onEvaluation = (result, evaluation) => {
    options.onEvaluation?.(result)
    const isMeasured = result.fromScript !== 'training' || result.neverEvaluates
    if (isPublishing && isMeasured && minimum.allows(evaluation))
      metrics.publish(minimum.withoutRareClasses(result, evaluation))
  }
  const control = await serveControl(peer.socket, () => tracker.status(), votes)
  cleanup.add(() => control.close())
  options.onSettings?.(swarm.settings)
  options.onRunning?.(() => tracker.status())
  return { tracker, privacy }
}

async function admitMembers(
  peer: PeerContext,
  swarm: KnownSwarm,
  tracker: StatusTracker,
  ownFirstModel: OwnFirstModel | undefined,
): Promise<GatheredSwarm> {
  const { options, data, identity, log, faults, cleanup, signal } = peer
  const { origin } = options
  warnOfOpenSwarm(swarm, options, log)
  if (isLargeSwarm(swarm.settings.n) || hasLargeModel(swarm)) {
    cleanup.add(limitYoungGeneration())
    if (!hasLargeModel(swarm)) cleanup.add(limitOldGeneration())
  }
  const gathered = await gatherMembers({
    swarm,
    data,
    identity,
    log,
    signal,
    name: options.name,
    names: peer.names,
    host: await peer.openHost(),
    ...(origin.kind === 'join' ? { address: origin.address } : {}),
    onPresent: (present, absent) => tracker.setGathered(present, absent),
    onProblem: (problem) => faults.add(admissionFault(problem)),
    onLostRoster: ownFirstModel && (() => ownFirstModel.forget()),
  })
  cleanup.add(() => gathered.server.close())
  const { members } = gathered.history.current
  tracker.setMembers(members)
  // Otherwise the roster may have absent members, for which `trainAcrossRosters` waits.
  if (!allowsAbsence(swarm))
    log.info('the swarm is complete', { members: members.length, role: tracker.role })
  return gathered
}

/**
 * Starts the service that tracks roster changes and lets the current members connect. Ends the run with an error if
 * this peer is removed, or if another process uses its key.
 */
async function openRosters(
  peer: PeerContext,
  swarm: KnownSwarm,
  { membership, history, requests }: GatheredSwarm,
): Promise<RosterService> {
  const { data, log, cleanup, fail } = peer
  const host = await peer.openHost()
  if (canChangeRoster(swarm)) peer.expectRosterChanges()
  const rosters = new RosterService({
    ...{ host, swarm, history, requests, log },
    store: (state) => writeChanges(data, { run: membership.signed.roster.run, ...state }),
    onRemoved: (successor) => fail(daemonError({ code: 'DAEMON_REMOVED', data, successor })),
  })
  cleanup.add(() => rosters.close())
  await rosters.open()
  const end = new AbortController()
  cleanup.add(() => end.abort())
  await watchDuplicateKeys(host, {
    maxAttackers: () => history.current.f,
    onDuplicate: () => fail(daemonError({ code: 'DAEMON_KEY_IN_USE', self: host.self })),
    signal: end.signal,
  })
  return rosters
}
