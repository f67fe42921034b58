/**
 * The invariant that no honest member trains from a model older than the newest one that f + 1 reachable ones hold.
 *
 * A model may lack about 1.5 rounds, which covers quantisation and a member that skips its training to catch up.
 */
import type { Counts } from './counters.ts'
import { plainRounds, type RoundLength } from './round-length.ts'

/** Quantisation, and a member that skips its training to catch up, cost up to about one round. */
export const toleratedRounds = 1.5

/** A model from which `round` is trained, or would be. */
export interface HeldModel {
  readonly round: number
  readonly counts: Counts
}

/** The checks that are counted. Each is one of the kind before it. */
export const checkKinds = [
  'checks against a trained model',
  'after a restart or a join',
  'with an outdated checkpoint',
] as const
export type CheckKind = (typeof checkKinds)[number]

/** One process of a member. Times are those of a logical clock. */
interface Holder {
  readonly startedAt: number
  readonly checkpoint: Counts
  /** The checkpoint, and the model of each training. */
  readonly models: (HeldModel & { readonly at: number })[]
  current: Counts
  firstTrainedAt?: number
  lastTrainedAt?: number
}

/** The faults that may cut a member off. It counts as reachable again from its first training after them. */
interface Link {
  faults: number
  reachableSince: number
}

/** Follows the models of the honest members that train. Callers report nobody else. */
export class HeldModels {
  readonly #f: number
  readonly #count: (kind: CheckKind) => void
  readonly #roundLength: RoundLength
  readonly #holders = new Map<string, Holder>()
  readonly #links = new Map<string, Link>()
  #now = 0

  constructor(f: number, count: (kind: CheckKind) => void, roundLength = plainRounds) {
    this.#f = f
    this.#roundLength = roundLength
    this.#count = count
  }

  /** A new process holds only its checkpoint. */
  starts(member: string, checkpoint: HeldModel | undefined): void {
    const startedAt = ++this.#now
    const { round, counts } = checkpoint ?? { round: 1, counts: [] }
    const models = [{ round, counts, at: startedAt }]
    this.#holders.set(member, { startedAt, checkpoint: counts, models, current: counts })
  }

  /** The member's process has ended, or the member has left the swarm. */
  stops(member: string): void {
    this.#holders.delete(member)
  }

  /** The member has replaced its model, and no longer holds a newer one. */
  loads(member: string, counts: Counts): void {
    const holder = this.#holders.get(member)
    if (holder !== undefined) holder.current = counts
  }

  /** A fault may keep the member from reaching others, until the returned function is called. */
  disturbs(member: string): () => void {
    const link = this.#linkOf(member)
    link.faults += 1
    link.reachableSince = Number.POSITIVE_INFINITY
    return () => {
      link.faults -= 1
    }
  }

  /** Checks the model from which a member begins to train. Returns the evidence of a violation. */
  trains(member: string, model: HeldModel): string | undefined {
    const trainer = this.#holders.get(member)
    if (trainer === undefined) return undefined
    const required = model.counts.map((_, group) => this.#requiredRounds(member, trainer, model.round, group))
    const tolerated = toleratedRounds * this.#roundLength(model.round)
    const isOutdated = (counts: Counts) =>
      required.some((rounds, group) => !((counts[group] ?? 0) >= rounds - tolerated))
    const isReturning = trainer.lastTrainedAt === undefined
    if (isOutdated([])) {
      this.#count('checks against a trained model')
      if (isReturning) this.#count('after a restart or a join')
      if (isReturning && isOutdated(trainer.checkpoint)) this.#count('with an outdated checkpoint')
    }
    this.#noteTraining(member, trainer, model)
    if (!isOutdated(model.counts)) return undefined
    const shown = (counts: Counts) => counts.map((rounds) => rounds.toFixed(1)).join(', ')
    return `${member} began round ${model.round} with the counters at ${shown(model.counts)}, but f + 1 members held ${shown(required)}`
  }

  /** The rounds that f + 1 members hold, whichever members the trainer could not reach since its last training. */
  #requiredRounds(member: string, trainer: Holder, round: number, group: number): number {
    const since = trainer.lastTrainedAt ?? trainer.startedAt
    const wasReachable = (name: string) => this.#linkOf(name).reachableSince <= since
    const witnesses = Array.from(this.#holders, ([name, { models, current, firstTrainedAt }]) => {
      // A slow member need not have the models of later rounds, unless they are older than its process.
      const due = models.findLast((model) => model.round <= round || model.at < trainer.startedAt)
      const wasRunning = firstTrainedAt !== undefined && firstTrainedAt <= since
      return {
        rounds: Math.min(due?.counts[group] ?? 0, current[group] ?? 0),
        isInDoubt: name !== member && !(wasRunning && wasReachable(name) && wasReachable(member)),
      }
    }).sort((a, b) => b.rounds - a.rounds)
    // Nobody trains without n - f members, so at most f were out of reach.
    const unreached = witnesses.filter(({ isInDoubt }) => isInDoubt).slice(0, this.#f)
    return witnesses.filter((witness) => !unreached.includes(witness))[this.#f]?.rounds ?? 0
  }

  #noteTraining(member: string, trainer: Holder, model: HeldModel): void {
    const at = ++this.#now
    trainer.models.push({ ...model, at })
    trainer.current = model.counts
    trainer.firstTrainedAt ??= at
    trainer.lastTrainedAt = at
    const link = this.#linkOf(member)
    if (link.faults === 0) link.reachableSince = Math.min(link.reachableSince, at)
  }

  #linkOf(member: string): Link {
    const link = this.#links.get(member) ?? { faults: 0, reachableSince: 0 }
    this.#links.set(member, link)
    return link
  }
}
