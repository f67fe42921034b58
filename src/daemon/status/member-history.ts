/**
 * Keeps a history of each member, for the status. The history says in which steps the rule counted or ignored the
 * member's vector, why it missed the others, and how often the member lost its connection and reconnected.
 *
 * Notes of other members correct the last steps. A member is believed if it says that it did not train. And this peer
 * has missed a step if more than f members say so.
 */
import type { PeerId, Step } from '../../messaging/mesh.ts'
import { maxNotedSteps } from '../../peer/limits/notes.ts'
import type { Note } from '../../peer/services/member-notes.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { isMany, type MissCause, missCauses } from '../../util/format.ts'
import { daemonError, voteToWaitLonger } from '../errors.ts'

/**
 * What became of a member's step. `heard` means that its vector came, and that its influence is unknown. `dropped` means
 * that the rule ignored it for a routine reason, which does not count against the member.
 */
export type Mark = 'counted' | 'ignored' | 'dropped' | 'heard' | MissCause

type NotedSteps = Pick<Note, 'untrained' | 'yours' | 'missedYou'>
type Counts = Pick<DaemonStatus['members'][number], 'missed' | 'missedBy' | 'history'>

interface History {
  /** The last `maxNotedSteps` steps. */
  readonly marks: Map<Step, Mark>
  /** The marks of these steps that `onMark` has got. */
  readonly told: Map<Step, Mark>
  /** Those of these steps in which the member's update was small enough to contain no training. */
  readonly still: Set<Step>
  readonly totals: Partial<Record<Mark, number>>
  returns: number
  returnStep: Step
}

/** For this many recent steps, the history shows whether a member's vector was counted, ignored or missing. */
const recentSteps = 30

/** A restart costs at most two blocks, and no protocol's block has more than eight steps. */
const maxRejoiningSteps = 16

/** Under an asynchronous policy, a member of average speed is late in less than a third of the steps. */
const maxRoutineShare = 2 / 3

export const isMiss = (mark: Mark | undefined): mark is MissCause => missCauses.includes(mark as MissCause)
export const isIgnored = (mark: Mark | undefined): boolean => mark === 'ignored' || mark === 'dropped'
/** Whether a member's own `cause` says more about a step than the `mark` that others have seen. */
const explains = (cause: MissCause, mark: Mark | undefined) =>
  mark !== 'away' && mark !== 'invalid' && !(mark === 'silent' && cause === 'behind')
const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

interface FinishedRun {
  /** The number of its steps, without those of a run that it continues. */
  readonly steps?: number
  readonly hasRoundLimit?: boolean
  /** Whether members go on with the first n - f vectors, so that some are late in every step. */
  readonly isAsynchronous?: boolean
  /** The members that were there for no step. The report names them in one line of its own. */
  readonly absent?: readonly PeerId[] | undefined
}

/** Counts the late steps among the recent ones that directly follow an outage. In them, the member was waiting to rejoin. */
function countRejoining(marks: History['marks']): number {
  let count = 0
  for (const [step, mark] of marks) {
    if (mark !== 'away' && mark !== 'silent') continue
    for (let next = step + 1; next <= step + maxRejoiningSteps && marks.get(next) === 'late'; next++) count++
  }
  return count
}

function adviceOn(
  missedBy: Partial<Record<MissCause, number>>,
  rejoining: number,
  { hasRoundLimit = false, isAsynchronous }: FinishedRun,
) {
  const { slow = 0, late = 0, behind = 0, away = 0, silent = 0, failed = 0, invalid = 0 } = missedBy
  // Patience does not wait for a member that is out.
  if (away + silent + failed + rejoining > slow + late + behind - rejoining) return undefined
  // No wait helps a refused vector, nor a member that catches up after the others have left it out.
  if (slow + late + behind <= invalid) return undefined
  if (isAsynchronous)
    return 'Members go on with the first n - f vectors. To wait for all, start a new run with synchrony.policy: synchronous.'
  return `Members can wait longer by a vote during a run: ${voteToWaitLonger(hasRoundLimit)}`
}

export class MemberHistories {
  /** Called with each mark, and the one that it corrects. A member's word corrects `ignored` only if it stood still. */
  onMark: (peer: PeerId, step: Step, mark: Mark, old: Mark | undefined) => void = () => {}
  readonly #self: PeerId
  readonly #maxAttackers: () => number
  readonly #histories = new Map<PeerId, History>()
  /** Whether each member was connected at the last check, to detect reconnections. No entry means never connected. */
  readonly #isPresent = new Map<PeerId, boolean>()
  readonly #notes = new Map<PeerId, NotedSteps>()
  readonly #untrained = new Map<Step, MissCause>()
  readonly #watched = new Map<Step, (cause: MissCause) => void>()
  #step: Step = 0

  constructor(self: PeerId, maxAttackers: () => number) {
    this.#self = self
    this.#maxAttackers = maxAttackers
  }

  /** @param still the members whose updates were small enough to contain no training */
  addStep(step: Step, marks: ReadonlyMap<PeerId, Mark>, still: readonly PeerId[] = []): void {
    for (const peer of still) this.#entry(peer).still.add(step)
    this.#step = Math.max(this.#step, step)
    for (const [peer, mark] of marks) this.#mark(peer, step, mark)
    for (const marks of [...this.#histories.values()].flatMap(({ marks, told, still }) => [
      marks,
      told,
      still,
    ]))
      for (const old of marks.keys()) if (old <= this.#step - maxNotedSteps) marks.delete(old)
    for (const peer of this.#notes.keys()) this.#believe(peer)
    this.#correctOwn()
  }

  /** Records that this peer's vector of `step` contains no training. */
  addUntrained(step: Step, cause: MissCause): void {
    this.#untrained.set(step, cause)
    const [oldest = 0] = this.#untrained.keys()
    if (this.#untrained.size > maxNotedSteps) this.#untrained.delete(oldest)
  }

  whyUntrained(step: Step): MissCause | undefined {
    return this.#untrained.get(step)
  }

  /** Records that a later part of `step` has trained after all. */
  addTrained(step: Step): void {
    this.#untrained.delete(step)
  }

  /** Calls `onMiss` once if it turns out that this peer has missed `step`. */
  watchOwn(step: Step, onMiss: (cause: MissCause) => void): void {
    this.#watched.set(step, onMiss)
  }

  noteFor(peer: PeerId): NotedSteps {
    const yours = [...(this.#histories.get(peer)?.marks ?? [])].filter((one): one is [Step, MissCause] =>
      isMiss(one[1]),
    )
    // A slow script may still answer in the running step. One that has declined to train is announced at once.
    const untrained = [...this.#untrained].filter(([step, cause]) => step <= this.#step || cause === 'left')
    return { untrained, yours, missedYou: sum(Object.values(this.#missedBy(peer))) }
  }

  hear(peer: PeerId, note: NotedSteps): void {
    this.#notes.set(peer, note)
    this.#believe(peer)
    this.#correctOwn()
  }

  /** Records which members are connected now, and counts reconnections. `step` is the last completed step. */
  setPresent(present: ReadonlySet<PeerId>, step: Step): void {
    for (const peer of new Set([...this.#isPresent.keys(), ...present])) {
      if (step > 0 && present.has(peer) && this.#isPresent.get(peer) === false) {
        const history = this.#entry(peer)
        history.returns += 1
        history.returnStep = step
      }
      this.#isPresent.set(peer, present.has(peer))
    }
  }

  /** Returns a warning for each member, present or former, that has missed many steps. */
  missWarnings(run: FinishedRun = {}): CodedError[] {
    return [...this.#histories].flatMap(([peer, { marks, totals }]) => {
      const { missed, missedBy = {} } = this.of(peer)
      const seen =
        missed + sum([totals.counted ?? 0, totals.ignored ?? 0, totals.dropped ?? 0, totals.heard ?? 0])
      // A restarted peer has seen only the last steps, but the others have told it its misses of the whole run.
      const steps = peer === this.#self ? Math.max(seen, run.steps ?? 0) : seen
      const routine = run.isAsynchronous && missed <= maxRoutineShare * steps ? (missedBy.late ?? 0) : 0
      if (!isMany(missed - routine, steps) || run.absent?.includes(peer)) return []
      const member = peer === this.#self ? undefined : peer
      return daemonError({
        code: 'DAEMON_MISSED_STEPS',
        member,
        missed,
        steps,
        missedBy,
        advice: adviceOn(missedBy, countRejoining(marks), run),
      })
    })
  }

  /** Returns the member's counts, to spread into its status. */
  of(peer: PeerId): Counts {
    const { marks, totals, returns, returnStep } = this.#entry(peer)
    const missedBy = this.#missedBy(peer)
    // Notes list only the last steps of a long absence.
    const unlisted = peer === this.#self ? this.#missedByOthers() - sum(Object.values(missedBy)) : 0
    const [usual = 'away'] = missCauses.toSorted((a, b) => (missedBy[b] ?? 0) - (missedBy[a] ?? 0))
    if (unlisted > 0) missedBy[usual] = (missedBy[usual] ?? 0) + unlisted
    const missed = sum(Object.values(missedBy))
    const { counted = 0, dropped = 0, heard = 0 } = totals
    const ignored = (totals.ignored ?? 0) + dropped
    const recentMarks = [...marks]
      .sort(([a], [b]) => a - b)
      .flatMap(([, mark]) => (mark === 'heard' ? [] : mark))
      .slice(-recentSteps)
    const recent = recentMarks.map((mark) => (isMiss(mark) ? 'm' : isIgnored(mark) ? 'i' : 'c')).join('')
    const routineDrops = { total: dropped, recent: recentMarks.filter((mark) => mark === 'dropped').length }
    const hasHistory = counted + ignored + returns > 0 || (missed > 0 && heard === 0)
    return {
      missed,
      ...(missed > 0 && { missedBy }),
      ...(hasHistory && {
        history: { recent, counted, ignored, returns, returnStep, ...(dropped > 0 && { routineDrops }) },
      }),
    }
  }

  #missedBy(peer: PeerId): Partial<Record<MissCause, number>> {
    const { totals } = this.#entry(peer)
    return Object.fromEntries(missCauses.flatMap((cause) => (totals[cause] ? [[cause, totals[cause]]] : [])))
  }

  /** The number of steps in which at least one honest member has missed this peer, or 0 if the notes list them all. */
  #missedByOthers(): number {
    // A note that lists all its steps has been compared with the others step by step.
    const counts = Array.from(this.#notes.values(), ({ missedYou, yours }) =>
      missedYou > yours.length ? missedYou : 0,
    )
    return counts.sort((a, b) => b - a)[this.#maxAttackers()] ?? 0
  }

  #believe(peer: PeerId): void {
    const { marks } = this.#entry(peer)
    for (const [step, cause] of this.#notes.get(peer)?.untrained ?? [])
      if (explains(cause, marks.get(step))) this.#mark(peer, step, cause, true)
  }

  #correctOwn(): void {
    const witnessed = Map.groupBy(
      [...this.#notes.values()].flatMap(({ yours }) => [...new Map(yours)]),
      ([step]) => step,
    )
    for (const [step, said] of witnessed) {
      if (said.length <= this.#maxAttackers()) continue
      const causes = [...Map.groupBy(said, ([, cause]) => cause)].sort((a, b) => b[1].length - a[1].length)
      this.#mark(this.#self, step, causes[0]?.[0] ?? 'late')
    }
    const { marks } = this.#entry(this.#self)
    for (const [step, cause] of this.#untrained)
      if (explains(cause, marks.get(step))) this.#mark(this.#self, step, cause)
    for (const [step, onMiss] of this.#watched) {
      const mark = marks.get(step)
      if (isMiss(mark)) onMiss(mark)
      if (isMiss(mark) || step <= this.#step - maxNotedSteps) this.#watched.delete(step)
    }
  }

  #mark(peer: PeerId, step: Step, mark: Mark, isOwnWord = false): void {
    if (step > this.#step || step <= this.#step - maxNotedSteps) return
    const { marks, told, still, totals } = this.#entry(peer)
    const old = marks.get(step)
    if (old !== undefined) totals[old] = (totals[old] ?? 0) - 1
    totals[mark] = (totals[mark] ?? 0) + 1
    marks.set(step, mark)
    const before = told.get(step)
    if (mark === before || (isOwnWord && isIgnored(before) && !still.has(step))) return
    told.set(step, mark)
    this.onMark(peer, step, mark, before)
  }

  #entry(peer: PeerId): History {
    const history = this.#histories.get(peer) ?? {
      marks: new Map(),
      told: new Map(),
      still: new Set(),
      totals: {},
      returns: 0,
      returnStep: 0,
    }
    this.#histories.set(peer, history)
    return history
  }
}
