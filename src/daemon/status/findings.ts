/**
 * Findings: warnings that one member differs from the others, probably by mistake. Training never reads them. A finding
 * stands until the evidence clearly says otherwise, and so also after a restart.
 *
 * Findings also work with f = 0. bench/mistakes measures how often they are right.
 */
import * as z from 'zod'
import { isAboutUnits } from '../../data/compare-facts.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { Evaluation } from '../../model/learner.ts'
import type { PublishedMetrics } from '../../peer/services/published-metrics.ts'
import { remedyForUnusualData } from '../../results/status/finding-advice.ts'
import type { LabelCheckState } from '../../results/status/status.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'
import { findingError, publishedFindings } from './errors.ts'
import { ExcusedDrops } from './excused-drops.ts'
import { ForgedModels } from './forged-models.ts'
import { goodFit, isRefuted, judgeModel, labelCheckState, type Others } from './judge-model.ts'
import { extendStreak, judgedRounds, type MeasuredUpdate, type Streak } from './judge-updates.ts'
import type { MemberHistories } from './member-history.ts'
import { OversizedUpdates } from './oversized-updates.ts'
import { longFactor, ShortenedUpdates } from './shortened-updates.ts'

export const findingsState = z.object({
  firstLoss: z.number().optional(),
  /** `ShortenedUpdates.pending`. */
  shortened: z.array(z.boolean()).optional(),
  /** By member and source. */
  found: z.record(z.string(), z.object({ code: z.string(), message: z.string(), about: z.string() })),
})
type State = z.infer<typeof findingsState>

export interface FindingSources {
  readonly self: PeerId
  readonly swarm: () => { readonly f: number; readonly steps: Step }
  readonly members: () => readonly PeerId[]
  readonly histories: MemberHistories
  readonly published: Pick<PublishedMetrics, 'checks' | 'publishCheck'> | undefined
  readonly isHonest: boolean
  readonly isPrivate: () => boolean
  /** Whether a member has only just returned, and so may lack its momentum. @default no member has */
  readonly isWarmingUp?: (peer: PeerId) => boolean
}

/** What a member knows only once it has joined a run. */
export interface FindingsRun {
  /** The findings from before a restart. */
  readonly stored?: State | undefined
  /** Whether each member brings its own training. A built-in one has the same learning rate everywhere. */
  readonly judgesUpdates: boolean
  /** The members that have provably equivocated, each with the command that removes it. */
  readonly attackers?: () => { member: PeerId; command: string }[]
  /** Called when `state` is worth storing, and with each finding that is news. */
  readonly onChange?: (news?: CodedError) => void
  readonly onWithdrawn?: (code: string, about: PeerId) => void
  /** Called the first time that the label check has each result. */
  readonly onLabelCheck?: (state: LabelCheckState) => void
}

/** A young model orders classes by accident. It is judged after `learnedStep`, or once it works for the others. */
const [firstStep, learnedStep] = [3, 8]
/** The rule's weights are judged after this many steps. A member is left out if it had little in this share of them. */
const [minWeighedSteps, mostSteps] = [10, 2 / 3]
/** Routine drops count only after this many steps, if the rule has used the member in just one, or in this share of them. */
const [minDroppedSteps, fewSteps] = [15, 0.05]
/** A restart forgets the counts. This many sound steps after it withdraw a finding about a member's updates. */
const refutingSteps = 3
/** A member that keeps changing its word must not fill the log. */
const maxLines = 5

export class Findings {
  /** Whether the label check of an evaluation may leave this member. */
  mayPublish: (evaluation: Evaluation) => boolean = () => true
  readonly forgedModels: ForgedModels
  readonly #sources: FindingSources
  readonly #streaks = new Map<PeerId, Streak>()
  readonly #oversized = new OversizedUpdates()
  readonly #excused = new ExcusedDrops()
  /** How often each finding was made or withdrawn in the log. */
  readonly #logged = new Map<string, number>()
  readonly #toldLabelChecks = new Set<LabelCheckState>()
  #shortened = new ShortenedUpdates()
  #state: State = { found: {} }
  #run: FindingsRun = { judgesUpdates: false }
  #labelCheck: LabelCheckState | undefined
  #wasSuspect = false

  constructor(sources: FindingSources) {
    this.#sources = sources
    this.forgedModels = new ForgedModels({ self: sources.self, f: () => sources.swarm().f })
  }

  begin(run: FindingsRun): void {
    this.#run = run
    this.#state = run.stored ?? this.#state
    if (run.stored?.shortened) this.#shortened = new ShortenedUpdates(run.stored.shortened)
  }

  get state(): State {
    return this.#state
  }

  /** The findings about present members. */
  get all(): State['found'][string][] {
    const members = this.#sources.members()
    return Object.values(this.#state.found).filter(({ about }) => members.includes(about))
  }

  /** Whether the latest evaluation has checked this member's labels. Undefined until a check is due. */
  get labelCheck(): LabelCheckState | undefined {
    return this.#labelCheck
  }

  /** Adds a finding about this member that was made elsewhere. It replaces an earlier one with its code. */
  add(finding: CodedError): void {
    this.#set(this.#sources.self, finding.code, finding)
  }

  /** Takes the sentences on how this member's data differ from the swarm's facts. Returns those that are no finding. */
  addDifferences(sentences: readonly string[]): string[] {
    const sentence = sentences.filter(isAboutUnits).join(' ')
    this.#set(
      this.#sources.self,
      'facts',
      sentence ? findingError({ code: 'FINDING_UNITS', sentence }) : undefined,
    )
    return sentences.filter((one) => !isAboutUnits(one))
  }

  isCheckDue(step: Step): boolean {
    return step >= Math.max(firstStep, this.#sources.swarm().steps / 4)
  }

  addEvaluation(step: Step, evaluation: Evaluation): void {
    const { self, swarm } = this.#sources
    if (evaluation.fromScript?.source === 'training') return
    const { loss } = evaluation
    const { firstLoss } = this.#state
    if (step === 0 ? Number.isFinite(loss) : loss < 0.8 * Number(firstLoss)) {
      this.#state.firstLoss = step === 0 ? loss : undefined
      this.#run.onChange?.()
    }
    if (!this.isCheckDue(step)) return
    const others = this.#others()
    const finding = judgeModel(evaluation, others, this.#state.firstLoss)
    const standing = this.#state.found[`${self} model`]?.code ?? ''
    const hasLearned = step >= learnedStep || Number(others.fit) > goodFit
    // The model slowly learns an exchange, which then looks like noise.
    const isVaguer = standing === 'FINDING_EXCHANGED' && /UNFIT|CHANCE/.test(finding?.code ?? '')
    if (finding && hasLearned && !isVaguer && (this.#wasSuspect || step >= swarm().steps))
      this.#set(self, 'model', findingError({ ...finding, remedy: this.#remedy }))
    if (!finding && !this.#wasSuspect && isRefuted(standing, evaluation, others, this.#state.firstLoss))
      this.#set(self, 'model', undefined)
    this.#wasSuspect = finding !== undefined
    const hasFinding = `${self} model` in this.#state.found
    const state = labelCheckState(evaluation, { hasFinding, isSuspect: this.#wasSuspect })
    this.#labelCheck = state
    if (!this.#toldLabelChecks.has(state)) this.#run.onLabelCheck?.(state)
    this.#toldLabelChecks.add(state)
    if (this.mayPublish(evaluation)) this.#publish(evaluation)
  }

  #publish({ labelChecks = [] }: Evaluation): void {
    const { self, published } = this.#sources
    const isChecked = this.#labelCheck === 'checked'
    const codes = this.all.flatMap(({ about, code }) =>
      about === self && publishedFindings.has(code) ? code : [],
    )
    const coarse = (value?: number) => (Number.isFinite(value) ? Number(value?.toPrecision(2)) : undefined)
    // A model may have memorised its training records, so only the test records count.
    const { auc, spread } = labelChecks[0]?.pairs ?? {}
    published?.publishCheck({ fit: coarse(auc), spread: coarse(spread), isChecked, codes })
  }

  addUpdates(step: Step, updates: readonly MeasuredUpdate[]): void {
    const { self, members, histories, swarm, isPrivate } = this.#sources
    const trained = updates.filter(({ peer }) => !histories.of(peer).history?.recent.endsWith('m'))
    // If most members have not trained, the typical update says nothing.
    if (2 * trained.length < updates.length) return
    // A private update is mostly noise, of which a small site adds more.
    const judgesNorms = !isPrivate()
    const { differing } = this.forgedModels
    const isDisturbed = differing.length > 0 || updates.length < members().length
    for (const update of updates) {
      const { peer } = update
      const hasOtherModel = differing.some((other) => other !== peer)
      this.#excused.add(update, { hasOtherModel, isDisturbed })
      const others = trained.filter((other) => other !== update)
      const comparison = { others, f: swarm().f, isScript: this.#run.judgesUpdates, hasOtherModel }
      if (this.#run.judgesUpdates)
        this.#streaks.set(peer, extendStreak(this.#streaks.get(peer), update, comparison))
      if (judgesNorms) this.#oversized.add(step, update, comparison)
      if (judgesNorms && peer === self && trained.includes(update)) this.#addOwnUpdate(update)
    }
  }

  #addOwnUpdate({ isShortened = false }: MeasuredUpdate): void {
    this.#shortened.add(isShortened)
    const before = this.#state.shortened
    this.#state.shortened = this.#shortened.pending
    if (this.#sources.isHonest && (before ?? this.#state.shortened)) this.#run.onChange?.()
  }

  /** Judges each member by its updates and models, and takes note of what it reports about itself. */
  review(): void {
    const { self, members, histories, published } = this.#sources
    for (const one of this.#run.attackers?.() ?? [])
      this.#set(one.member, 'proof', findingError({ code: 'FINDING_ATTACKER', ...one }))
    for (const peer of members()) {
      const member = peer === self ? undefined : peer
      const { recent = '' } = histories.of(peer).history ?? {}
      this.#reviewWeight(peer)
      this.#reviewModels(peer)

      const { kind, rounds = 0, ratio = 1 } = this.#streaks.get(peer) ?? {}
      // A member that did not train has another warning.
      const isSound = kind === 'usual' || !/^[ci]+$|[ci]{5}/.test(recent.slice(-rounds))
      if (rounds >= (kind === 'usual' ? refutingSteps : judgedRounds) && kind !== 'unclear')
        this.#set(
          peer,
          'length',
          isSound ? undefined : findingError({ code: 'FINDING_UPDATES', member, ratio, rounds }),
        )

      const { evidence, soundInRow } = this.#oversized.of(peer)
      if (soundInRow >= refutingSteps) this.#set(peer, 'oversized', undefined)
      // FINDING_UPDATES says the same, with a larger factor.
      else if (evidence && !(`${peer} length` in this.#state.found))
        this.#set(peer, 'oversized', findingError({ code: 'FINDING_OVERSIZED', member, ...evidence }))

      const told = published?.checks.get(peer)?.codes
      const codes = [...publishedFindings.keys()].filter((code) => told?.includes(code))
      if (told && member)
        this.#set(
          peer,
          'word',
          codes.length > 0 ? findingError({ code: 'FINDING_REPORTED', member, codes }) : undefined,
        )
    }
  }

  /**
   * Among sites of very different size, the rule sometimes really ignores an honest one, above all under `ipm`. This
   * finding then names that site.
   */
  #reviewWeight(peer: PeerId): void {
    const { self, histories, isWarmingUp } = this.#sources
    const { counted = 0, ignored = 0, routineDrops } = histories.of(peer).history ?? {}
    const steps = counted + ignored
    const excused = this.#excused.of(peer)
    const suspect = ignored - (routineDrops?.total ?? 0) - excused.outliers
    const isSettled = !isWarmingUp?.(peer)
    const isAlwaysDropped =
      isSettled && steps >= minDroppedSteps && counted + excused.total <= Math.max(1, fewSteps * steps)
    const isLeftOut = suspect > mostSteps * steps || isAlwaysDropped
    const remedy = this.#remedy
    const leftOut = () =>
      peer === self
        ? daemonError({ code: 'DAEMON_MOSTLY_IGNORED', ignored, steps, remedy })
        : findingError({ code: 'FINDING_LEFT_OUT', member: peer, ignored, steps })
    // Only the member itself can act on this. A script has no momentum in the daemon, and so needs no warm-up.
    const shortened = peer === self ? this.#shortened : undefined
    const evidence = isSettled || this.#run.judgesUpdates ? shortened?.evidence : undefined
    const hasEnoughSteps = steps >= minWeighedSteps
    const isUsed = hasEnoughSteps
      ? ignored <= mostSteps * steps
      : counted >= refutingSteps && counted > mostSteps * steps
    // Routine drops alone neither raise the finding early nor withdraw it.
    if (hasEnoughSteps && isLeftOut) this.#set(peer, 'weight', leftOut())
    else if (evidence) {
      const counts = { ignored: evidence.shortened, steps: evidence.steps }
      this.#set(peer, 'weight', daemonError({ code: 'DAEMON_MOSTLY_IGNORED', ...counts, longFactor, remedy }))
    } else if (isUsed && (shortened?.isRefuted ?? true)) this.#set(peer, 'weight', undefined)
  }

  #reviewModels(member: PeerId): void {
    const { evidence, soundInRow } = this.forgedModels.of(member)
    if (evidence)
      this.#set(member, 'forged', findingError({ code: 'FINDING_FORGED_MODEL', member, ...evidence }))
    else if (soundInRow >= refutingSteps) this.#set(member, 'forged', undefined)
  }

  get #remedy(): string {
    return remedyForUnusualData[this.#run.judgesUpdates ? 'script' : 'builtIn']
  }

  #others(): Others {
    const { members, published, swarm } = this.#sources
    const checks = members().flatMap((peer) => published?.checks.get(peer) ?? [])
    const middle = (name: 'fit' | 'spread', direction: 1 | -1) => {
      const values = checks.flatMap((check) => check[name] ?? []).sort((a, b) => direction * (a - b))
      return values[Math.max(swarm().f, values.length >> 1)]
    }
    return { fit: middle('fit', -1), leastSpread: middle('spread', -1), mostSpread: middle('spread', 1) }
  }

  #set(about: PeerId, source: string, finding: CodedError | undefined): void {
    if (!this.#sources.isHonest) return
    const { found } = this.#state
    const key = `${about} ${source}`
    const before = found[key]?.code
    const isChange = before !== finding?.code
    if (finding === undefined) delete found[key]
    else found[key] = { code: finding.code, message: finding.message, about }
    const topic = `${about} ${finding?.code ?? before}`
    const lines = this.#logged.get(topic) ?? 0
    // The last line is never a withdrawal, because the finding may return.
    const isNews = finding ? lines === 0 || (isChange && lines < maxLines) : isChange && lines < maxLines - 1
    if (isNews) this.#logged.set(topic, lines + 1)
    if (isNews && before && !finding) this.#run.onWithdrawn?.(before, about)
    if (isChange || isNews) this.#run.onChange?.(isNews ? finding : undefined)
  }
}
