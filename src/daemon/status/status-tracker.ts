/** Collects the state of a daemon's run, for `medoid status`, the progress line and the final report. */

import type { AgreementReport, Progress, StepReport } from '../../agreement/step-report.ts'
import { type AttackLog, attackWarnings } from '../../attack/attack-log.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { isViolation } from '../../messaging/fault.ts'
import type { Member, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { Evaluation } from '../../model/learner.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import type { MemberRoute } from '../../peer/network/links.ts'
import type { PublishedMetrics } from '../../peer/services/published-metrics.ts'
import { quantisationRatio } from '../../results/dashboard/update-norm.ts'
import type { PooledStatus } from '../../results/scores/comparisons.ts'
import { type DaemonStatus, maxListedClasses, type TestResult } from '../../results/status/status.ts'
import type { MissCause } from '../../util/format.ts'
import { Findings } from './findings.ts'
import {
  findIgnored,
  findShortened,
  type Influence,
  type InfluenceObserver,
  isDroppedInlier,
} from './influence.ts'
import { type Mark, MemberHistories } from './member-history.ts'
import type { QuorumMonitor } from './quorum.ts'
import { stallAdvice } from './stall-advice.ts'
import type { FaultSummary } from './throttled-warnings.ts'
import type { WaitStatus } from './wait-status.ts'

/** The part of the status that stays the same until the roster changes. */
export type RunFacts = Pick<DaemonStatus, 'peer' | 'swarm' | 'standing' | 'outsideProof' | 'attack'>

/** Functions that return current values for the status. They are called for each status request. */
export interface StatusSources {
  readonly addresses: () => readonly string[]
  readonly bytes: () => { readonly bytesIn: number; readonly bytesOut: number }
  readonly link?: (peer: PeerId) => MemberRoute | undefined
  readonly faults: () => readonly FaultSummary[]
  /** See `FaultCounter.hasSpoilt`. */
  readonly hasSpoilt?: (peer: PeerId, step: Step) => boolean
  readonly privacy?: () => DaemonStatus['privacy']
  readonly bytesByPeer?: () => ReadonlyMap<PeerId, ReturnType<StatusSources['bytes']>>
  readonly names?: ReadonlyMap<PeerId, string>
  readonly published?: PublishedMetrics
  readonly leadMetric?: string | undefined
  /** See `Protocol.judgesGradients`. */
  readonly judgesGradients?: boolean | undefined
  /** Called after each measurement of the model. */
  readonly onEvaluation?: (result: NonNullable<DaemonStatus['evaluation']>, evaluation: Evaluation) => void
}

/** The sources that exist only once this peer is a member. */
interface MemberSources {
  readonly roster: () => DaemonStatus['roster']
  /** Returns the vote on an early end. */
  readonly ending: () => DaemonStatus['ending']
  readonly warnings: () => NonNullable<DaemonStatus['warnings']>
}

type UnusedEngine = Readonly<NonNullable<DaemonStatus['notUsed']>[number]>

interface MemberRecord {
  readonly role: string
  readonly replaces?: PeerId
  lastHeardStep: Step
  size?: number
}

/** A member counts as silent if this share of the last minute's probes had no answer. */
const minSilentLoss = 0.1

/** A member returns without its momentum, so its gradients are noisy. At 0.9, the average is back after this many steps. */
const warmUpSteps = 20

/** A member gets one warm-up in this many steps, or an attacker could stay unnamed by restarting. */
const stepsPerWarmUp = 100

export class StatusTracker {
  /** Called after each step, with the influence of each vector, and whether it has arrived. */
  onStep: (step: Step, influences: ReadonlyMap<PeerId, Influence>, marks: ReadonlyMap<PeerId, Mark>) => void =
    () => {}
  attendance: () => DaemonStatus['attendance'] = () => undefined
  pooled: () => PooledStatus = () => ({})
  /** The attack that this peer runs, once it trains. */
  attack: { readonly kind: Attack; readonly log: AttackLog } | undefined
  missedEndAdvice: () => string | undefined = () => undefined
  /** Whether this peer has taken the last step, but may still replace its model by that of the others. */
  comparesModels = false
  readonly histories: MemberHistories
  readonly findings: Findings
  #facts: RunFacts
  readonly #sources: StatusSources
  readonly #members = new Map<PeerId, MemberRecord>()
  readonly #former = new Map<PeerId, MemberRecord>()
  readonly #times = { compute: 0, network: 0, rule: 0, waiting: 0 }
  #phase: DaemonStatus['phase'] = 'admission'
  #doing = 'waiting for members'
  #waitingFor: readonly PeerId[] = []
  #stalled = false
  #startsAt: Milliseconds | undefined
  #present: ReadonlySet<PeerId> = new Set()
  /** The members that have missed every step since they were disconnected. */
  readonly #returning = new Set<PeerId>()
  /** The step in which each member's last warm-up began. */
  readonly #returnedIn = new Map<PeerId, Step>()
  #quorum: QuorumMonitor | undefined
  #waits: WaitStatus | undefined
  #backend: string | undefined
  #gpu: string | undefined
  #notUsed: readonly UnusedEngine[] = []
  #datagrams: () => DaemonStatus['datagrams'] = () => undefined
  #influencesOf: InfluenceObserver['of'] = () => undefined
  #ofMember: MemberSources | undefined
  #record: () => DaemonStatus['record'] = () => undefined
  #last: StepReport | undefined
  /** The step of the last model that this peer loaded, from disk or from other members. */
  #adoptedStep: Step = 0
  #evaluation: DaemonStatus['evaluation']
  #labelCounts: DaemonStatus['labelCounts']
  #hasEvaluated = false
  /** Undefined until this member's script has started. */
  script: Pick<Trainer, 'evaluates' | 'functions' | 'deviceDescription'> | undefined
  #unprovenRounds = 0
  #exchangesWithAbsences = 0
  #fallbackRounds = 0
  #refusedSteps = 0
  #measuredAgreements = 0
  #unshrunkAgreements = 0

  constructor(facts: RunFacts, sources: StatusSources) {
    this.#facts = facts
    this.#sources = sources
    this.histories = new MemberHistories(facts.peer, () => this.#facts.swarm.f)
    this.findings = new Findings({
      ...{ self: facts.peer, histories: this.histories, published: sources.published },
      swarm: () => this.#facts.swarm,
      members: () => [...this.#members.keys()],
      isHonest: facts.attack === undefined,
      isPrivate: () => sources.privacy?.() !== undefined,
      isWarmingUp: (peer) => this.#isWarmingUp(peer, this.step),
    })
  }

  /** The last completed step; 0 before the first step is completed. */
  get step(): Step {
    return Math.max(this.#last?.step ?? 0, this.#adoptedStep)
  }

  /** This peer's role in the roster; empty until the roster is known. */
  get role(): string {
    return this.#members.get(this.#facts.peer)?.role ?? ''
  }

  /** Whether this peer has yet to load its data and model. */
  get isLoading(): boolean {
    return this.#phase === 'admission' || this.#phase === 'loading'
  }

  /** Whether the others can expect this peer's vectors. Its last ones may still be on their way when it is done. */
  get isTakingPart(): boolean {
    return this.#phase === 'learning' || this.#phase === 'done'
  }

  /** What members tell each other under `--publish-metrics`. */
  get published(): PublishedMetrics | undefined {
    return this.#sources.published
  }

  get isStalled(): boolean {
    return this.#stalled
  }

  /** The members that this peer waits for. They may include itself. */
  get waitingFor(): readonly PeerId[] {
    return this.#waitingFor
  }

  get isDone(): boolean {
    return this.#phase === 'done'
  }

  /** Whether this process has measured the model. A script's figures of training do not count. */
  get hasEvaluated(): boolean {
    return this.#hasEvaluated
  }

  enterPhase(phase: DaemonStatus['phase'], doing: string): void {
    this.#phase = phase
    this.#doing = doing
    this.#waitingFor = []
    this.#startsAt = undefined
    this.#stalled = false
    this.#updateQuorum()
  }

  /**
   * @param present the number of members that have joined so far
   * @param absent the listed peers that have not. Until the roster is signed, only the founder knows them
   * @param startsAt the time at which the run starts without them
   */
  setGathered(present: number, absent: readonly PeerId[] = [], startsAt?: Milliseconds): void {
    this.#startsAt = startsAt
    this.#waitingFor = absent
    const { n, servers } = this.#facts.swarm
    this.#doing = `waiting for members: ${present} of ${n + servers.length} are here`
  }

  /** Replaces the list of members. Members that were already in the list keep their statistics. */
  setMembers(members: Iterable<Member & { readonly replaces?: PeerId }>): void {
    const before = new Map(this.#members)
    this.#members.clear()
    for (const { peer, role, replaces } of members)
      this.#members.set(peer, before.get(peer) ?? { role, lastHeardStep: 0, ...(replaces && { replaces }) })
    for (const [peer, record] of before) if (!this.#members.has(peer)) this.#former.set(peer, record)
  }

  setRecordSource(read: () => DaemonStatus['record']): void {
    this.#record = read
  }

  setFacts(facts: RunFacts): void {
    this.#facts = facts
  }

  setMemberSources(sources: MemberSources): void {
    this.#ofMember = sources
  }

  /** Records that this peer has loaded the model that the other members had after `step`. */
  setStep(step: Step): void {
    this.#adoptedStep = step
    // After an early end, members return to the step before the last one.
    if (step < this.step) this.#last = undefined
  }

  /** @param notUsed the other engines of this machine, each with the reason why it is not used */
  setBackend(backend: string, notUsed: readonly UnusedEngine[], gpu?: string): void {
    this.#gpu = gpu
    this.#backend = backend
    this.#notUsed = notUsed
  }

  setDatagramSource(read: () => DaemonStatus['datagrams']): void {
    this.#datagrams = read
  }

  /** @param influencesOf returns the influence of each vector on an aggregate */
  setInfluenceSource(influencesOf: InfluenceObserver['of']): void {
    this.#influencesOf = influencesOf
  }

  setQuorumMonitor(quorum: QuorumMonitor): void {
    this.#quorum = quorum
  }

  setWaitStatus(waits: WaitStatus): void {
    this.#waits = waits
  }

  isConnected(peer: PeerId): boolean {
    return this.#present.has(peer)
  }

  /** Whether `peer` is disconnected, or has reconnected but not yet sent a vector. */
  isAway(peer: PeerId): boolean {
    return !this.isConnected(peer) || this.#returning.has(peer)
  }

  /** Whether `peer` counts towards f in reports on the proofs. That costs it nothing (messaging/standing.ts). */
  hasBrokenProtocol(peer: PeerId): boolean {
    return this.#sources.faults().some((fault) => fault.peer === peer && isViolation(fault.code))
  }

  /** @param peers the connected members, including this peer */
  setPresent(peers: ReadonlySet<PeerId>): void {
    for (const peer of this.#present) if (!peers.has(peer)) this.#returning.add(peer)
    this.#present = peers
    this.histories.setPresent(peers, this.step)
    this.#updateQuorum()
  }

  setWaitingFor(peers: readonly PeerId[], isStalled = false): void {
    this.#waitingFor = peers
    this.#stalled = isStalled
  }

  updateProgress({ doing, phase, waitingFor, stalled }: Progress): void {
    const vectors = phase.endsWith('s') ? phase : `${phase}s`
    const texts = {
      compute: 'computing',
      exchange: `exchanging ${vectors}`,
      rule: `combining ${vectors}`,
    }
    this.#doing = texts[doing]
    this.#waitingFor = waitingFor
    this.#stalled = stalled
  }

  /**
   * @param transferMs the time spent transferring payloads during the step, in milliseconds
   * @param isRepeated whether the step only closes a run that ended early. It then says nothing about the members
   */
  recordStep(report: StepReport, transferMs: number, isRepeated = false): void {
    this.#last = report
    const { computeMs, exchangeMs, ruleMs } = report.times
    const networkMs = Math.min(exchangeMs, transferMs)
    this.#times.compute += computeMs
    this.#times.network += networkMs
    this.#times.rule += ruleMs
    this.#times.waiting += exchangeMs - networkMs
    if (report.refusal !== undefined) this.#refusedSteps += 1
    for (const agreement of [report.gradient, report.model])
      if (agreement !== undefined) this.#recordAgreement(report.step, agreement)
    this.#recordAttendance(report.step, report)
    if (isRepeated) return
    if (this.#sources.privacy?.()?.isSpent) this.histories.addUntrained(report.step, 'left')
    const influences = this.#influencesByPeer()
    const still = [...influences].flatMap(([peer, { length = 1 }]) =>
      length < quantisationRatio ? peer : [],
    )
    const marks = this.#marksOf(report)
    this.histories.addStep(report.step, marks, still)
    this.onStep(report.step, influences, marks)
    const shortened = findShortened([...influences.values()], this.#facts.swarm, report.gradient?.sizes)
    this.findings.addUpdates(
      report.step,
      Array.from(influences, ([peer, { length = 1, cosine }], i) => ({
        peer,
        length,
        isShortened: shortened[i],
        mark: marks.get(peer),
        cosine: this.#sources.judgesGradients && report.gradient?.rounds === 1 ? cosine : undefined,
        size: this.#members.get(peer)?.size ?? 0,
      })),
    )
    this.findings.review()
  }

  recordEvaluation(step: Step, { common, ...own }: Evaluation): void {
    // A script that is too busy to measure reports its last training, which must not replace a measurement.
    const isStandIn = own.fromScript?.source === 'training' && this.#evaluation?.fromScript === 'evaluation'
    if (isStandIn && this.#phase !== 'done') return
    this.#hasEvaluated ||= own.fromScript?.source !== 'training'
    this.#evaluation = {
      step,
      ...testResultOf(own),
      ...(!this.#hasEvaluated && !this.script?.evaluates && { neverEvaluates: true }),
      ...(common && { common: testResultOf(common) }),
    }
    this.#labelCounts = own.fromScript?.labelCounts
    this.findings.addEvaluation(step, own)
    this.#sources.onEvaluation?.(this.#evaluation, own)
  }

  status(): DaemonStatus {
    const { gradient, model } = this.#last ?? {}
    const datagrams = this.#datagrams()
    const roster = this.#ofMember?.roster()
    const record = this.#record()
    const attendance = this.attendance()
    const former = Array.from(this.#former, ([peer, one]) => ({ peer, ...one, ...this.histories.of(peer) }))
    const warnings = [...(this.#ofMember?.warnings() ?? []), ...this.#attackWarnings()]
    const { asked = 0, failed = 0 } = this.attack?.log.probes ?? {}
    const ending = this.#ofMember?.ending()
    const influences = this.#influencesByPeer()
    const bytes = this.#sources.bytesByPeer?.()
    const privacy = this.#sources.privacy?.()
    const scriptDevice = this.script?.deviceDescription
    const { names, leadMetric } = this.#sources
    const published = this.published?.received
    const hasFinalModel = this.isDone && this.#evaluation !== undefined
    const labelCheck = this.findings.labelCheck ?? (hasFinalModel ? 'not-run' : undefined)
    const status: DaemonStatus = {
      ...this.#facts,
      ...(this.#members.size === 0 ? {} : { role: this.role }),
      ...(names?.size ? { names: Object.fromEntries(names) } : {}),
      ...(privacy && { privacy }),
      ...(this.attack && { attackCounts: this.attack.log.counts }),
      ...(asked > 0 && { attackGradients: { asked, failed } }),
      ...(leadMetric && { leadMetric }),
      pid: process.pid,
      addresses: [...this.#sources.addresses()],
      phase: this.#phase,
      ...(this.#backend === undefined ? {} : { backend: this.#backend, notUsed: [...this.#notUsed] }),
      ...(this.#gpu !== undefined && { gpu: this.#gpu }),
      ...(scriptDevice !== undefined && { scriptDevice }),
      ...(this.script && { scriptFunctions: this.script.functions }),
      step: this.step,
      doing: this.#doing,
      waitingFor: this.#waitingFor.filter((peer) => peer !== this.#facts.peer),
      stalled: this.#stalled,
      ...(this.comparesModels && { comparesModels: true }),
      members: [...this.#members].map(([peer, record]) => ({
        peer,
        ...(names?.has(peer) && { name: names.get(peer) }),
        self: peer === this.#facts.peer,
        ...(this.#facts.swarm.evaluators?.includes(peer) && { evaluatesOnly: true }),
        connected: peer === this.#facts.peer || this.#present.has(peer),
        ...this.#sources.link?.(peer),
        ...record,
        ...(influences.has(peer) ? { influence: influences.get(peer) } : {}),
        ...this.histories.of(peer),
        ...this.#waits?.ofMember(peer, this.isConnected(peer)),
        ...bytes?.get(peer),
        ...(peer === this.#facts.peer
          ? Boolean(published?.size) && !published?.has(peer) && { isUnpublished: true }
          : published?.has(peer) && { published: published.get(peer) }),
      })),
      ...(former.length > 0 && { formerMembers: former }),
      ...(this.#startsAt !== undefined && {
        startsInMs: Math.max(0, Math.round(this.#startsAt - performance.now())),
      }),
      ...(attendance && { attendance }),
      ...(record && { record }),
      ...(gradient === undefined ? {} : { gradient: agreementStatus(gradient) }),
      ...(model === undefined ? {} : { model: agreementStatus(model) }),
      ...(roster === undefined ? {} : { roster }),
      ...this.#waits?.ofSwarm(),
      ...(warnings.length > 0 && { warnings }),
      ...(labelCheck && { labelCheck }),
      ...(this.#labelCounts && { labelCounts: this.#labelCounts }),
      ...(ending && { ending }),
      times: { ...this.#times },
      ...(this.#quorum === undefined ? {} : { quorum: this.#quorum.status() }),
      unprovenRounds: this.#unprovenRounds,
      ...(this.#exchangesWithAbsences > 0 && { exchangesWithAbsences: this.#exchangesWithAbsences }),
      fallbackRounds: this.#fallbackRounds,
      refusedSteps: this.#refusedSteps,
      measuredAgreements: this.#measuredAgreements,
      unshrunkAgreements: this.#unshrunkAgreements,
      faults: [...this.#sources.faults()],
      ...(this.#evaluation === undefined ? {} : { evaluation: this.#evaluation }),
      ...this.pooled(),
      ...(datagrams === undefined ? {} : { datagrams }),
      ...this.#sources.bytes(),
      rssBytes: process.memoryUsage.rss(),
    }
    const advice = stallAdvice(status, this.missedEndAdvice())
    return advice === undefined ? status : { ...status, stallAdvice: advice }
  }

  /**
   * Returns how much each member influenced the aggregate of the last step. The figures are for gradients, or for
   * models if the step had no exchange of gradients.
   */
  #influencesByPeer(): ReadonlyMap<PeerId, Influence> {
    // A measuring step has no updates to judge.
    if (this.#last?.isMeasuring) return new Map()
    const { received = [], after, aggregate = after } = this.#last?.gradient ?? this.#last?.model ?? {}
    const influences = (aggregate && this.#influencesOf(aggregate)) ?? []
    return new Map(received.flatMap((peer, i) => (influences[i] ? [[peer, influences[i]] as const] : [])))
  }

  /** Judges a step by its first exchange, which carries the members' training. */
  #marksOf(report: StepReport): ReadonlyMap<PeerId, Mark> {
    const agreement = report.gradient ?? report.model
    const { received = [], missing = [] } = agreement ?? report
    const influences = [...this.#influencesByPeer().values()]
    const isKnown = influences.length > 0 && influences.length === received.length
    const ignored = isKnown ? findIgnored(influences, this.#facts.swarm.f, agreement?.sizes) : undefined
    const markOf = (peer: PeerId, i: number): Mark => {
      if (ignored === undefined) return 'heard'
      if (!ignored[i]) return 'counted'
      return this.#isRoutineDrop(peer, report.step, influences[i]) ? 'dropped' : 'ignored'
    }
    return new Map<PeerId, Mark>([
      ...received.map((peer, i) => [peer, markOf(peer, i)] as const),
      ...missing.map((peer) => [peer, this.#causeOfMissing(peer, report.step, agreement?.invalid)] as const),
    ])
  }

  /** Whether an ignored vector says nothing about its sender's data. That is measured only for the gradients of LEARN. */
  #isRoutineDrop(peer: PeerId, step: Step, influence: Influence | undefined): boolean {
    if (!this.#sources.judgesGradients || influence === undefined) return false
    return isDroppedInlier(influence) || this.#isWarmingUp(peer, step)
  }

  #isWarmingUp(peer: PeerId, step: Step): boolean {
    const returnedIn = this.#returnedIn.get(peer)
    return (
      this.#sources.judgesGradients === true && returnedIn !== undefined && step < returnedIn + warmUpSteps
    )
  }

  /** The cause as far as this peer can see it. The member's own note may say more. */
  #causeOfMissing(peer: PeerId, step: Step, invalid: readonly PeerId[] = []): MissCause {
    if (peer !== this.#facts.peer && !this.#present.has(peer)) return 'away'
    if (invalid.includes(peer) || this.#sources.hasSpoilt?.(peer, step)) return 'invalid'
    return (this.#sources.link?.(peer)?.loss ?? 0) >= minSilentLoss ? 'silent' : 'late'
  }

  #attackWarnings(): NonNullable<DaemonStatus['warnings']> {
    if (this.attack === undefined || !this.isDone) return []
    return attackWarnings(this.attack.kind, this.attack.log).map(({ code, message }) => ({
      code,
      message,
    }))
  }

  /** Checks whether enough members are connected. Does nothing before and after training, when absences are normal. */
  #updateQuorum(): void {
    // The set always contains this peer. If it is empty, the connected members are not known yet.
    if (this.#phase === 'learning' && this.#present.size > 0) this.#quorum?.update(this.#present)
  }

  #recordAgreement(step: Step, agreement: AgreementReport): void {
    this.#unprovenRounds += agreement.unprovenRounds
    this.#exchangesWithAbsences += agreement.exchanges.filter(({ absent = 0 }) => absent > 0).length
    this.#fallbackRounds += agreement.fallbackRounds
    const { hasShrunk } = agreement
    if (hasShrunk !== undefined) this.#measuredAgreements += 1
    if (hasShrunk === false) this.#unshrunkAgreements += 1
    this.#recordAttendance(step, agreement)
    for (const [i, peer] of agreement.received.entries()) {
      const [record, size] = [this.#members.get(peer), agreement.sizes?.[i]]
      if (record !== undefined && size) record.size = size
    }
  }

  #recordAttendance(step: Step, { received = [] }: Pick<StepReport, 'received'>): void {
    for (const peer of received) {
      const record = this.#members.get(peer)
      if (record === undefined) continue
      const mayHaveRestarted = peer === this.#facts.peer || this.#returning.has(peer)
      const mayWarmUp = step >= (this.#returnedIn.get(peer) ?? Number.NEGATIVE_INFINITY) + stepsPerWarmUp
      if (mayHaveRestarted && mayWarmUp && step > record.lastHeardStep + 1) this.#returnedIn.set(peer, step)
      record.lastHeardStep = step
      if (this.isConnected(peer)) this.#returning.delete(peer)
    }
  }
}

function agreementStatus(report: AgreementReport) {
  const { spreadBefore, spreadAfter, rounds, hasShrunk, exchanges, unprovenRounds } = report
  return {
    before: spreadBefore,
    ...(spreadAfter === undefined ? {} : { after: spreadAfter }),
    rounds,
    ...(hasShrunk === undefined ? {} : { shrunk: hasShrunk }),
    exchanges: exchanges.map(({ late, factor }) => ({ late, factor })),
    unproven: unprovenRounds,
  }
}

function testResultOf({ accuracy, loss, samples, figures, fromScript }: Evaluation): TestResult {
  const finite = (value: number) => (Number.isFinite(value) ? value : null)
  const all = figures ?? fromScript?.metrics
  const metrics = Object.entries(all ?? {}).filter(([, value]) => Number.isFinite(value))
  const measured = Object.entries(samples > 0 ? { ...figures, loss } : {})
  const notFinite = fromScript
    ? [...(fromScript.notFinite ?? [])]
    : measured.flatMap(([name, value]) => (typeof value === 'number' && !Number.isFinite(value) ? name : []))
  const byClass = figures?.byClass ?? fromScript?.byClass
  return {
    ...{ accuracy: finite(accuracy), loss: finite(loss), samples },
    ...(all !== undefined && { metrics: Object.fromEntries(metrics) }),
    ...(fromScript?.computed && { computed: fromScript.computed }),
    ...(notFinite.length > 0 && { notFinite }),
    ...(fromScript !== undefined && { fromScript: fromScript.source }),
    ...(byClass !== undefined && byClass.length <= maxListedClasses && { byClass: [...byClass] }),
  }
}
