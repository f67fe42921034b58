/**
 * Keeps a history of each member, for the status. The history says in which steps the rule counted or ignored the
 * member's vector, and how often the member lost its connection and reconnected.
 */
import type { PeerId, Step } from '../../mesh/mesh.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'
import type { Influence } from './influence.ts'
import type { DaemonStatus } from './status.ts'

type History = NonNullable<DaemonStatus['members'][number]['history']>

/** For this many recent steps, the history shows whether a member's vector was counted, ignored or missing. */
const recentSteps = 30

/**
 * A vector counts as ignored if it is more than this many times as far from the aggregate as a typical vector. Used
 * only for rules that assign no weights.
 */
const farDistance = 3

/** If the rule assigns weights, a vector counts as ignored if its weight is below this fraction of the mean weight. */
const smallShare = 1 / 4

/** A member is told that it is ignored after this many steps, if that happened in more than this share of them. */
const minJudgedSteps = 10
const mostSteps = 2 / 3

export class MemberHistories {
  readonly #histories = new Map<PeerId, History>()
  /** Whether each member was connected at the last check, to detect reconnections. No entry means never connected. */
  readonly #isPresent = new Map<PeerId, boolean>()

  /** Records for one step whether each member's vector was counted by the rule, ignored by it, or missing. */
  addStep(influences: ReadonlyMap<PeerId, Influence>, missing: readonly PeerId[]): void {
    for (const [peer, { distance, weight }] of influences) {
      const isIgnored = weight === undefined ? distance > farDistance : weight < smallShare / influences.size
      this.#add(peer, isIgnored ? 'i' : 'c')
    }
    if (influences.size > 0) for (const peer of missing) this.#add(peer, 'm')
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

  /** Returns a warning for `peer` if the rule has mostly ignored it. */
  warningFor(peer: PeerId): CodedError | undefined {
    const { counted = 0, ignored = 0 } = this.#histories.get(peer) ?? {}
    const steps = counted + ignored
    if (steps < minJudgedSteps || ignored <= mostSteps * steps) return undefined
    return daemonError({ code: 'DAEMON_MOSTLY_IGNORED', ignored, steps })
  }

  /** Returns a copy of the member's history, to spread into its status. Returns `{}` if it has no history. */
  of(peer: PeerId): { readonly history?: History } {
    const history = this.#histories.get(peer)
    return history === undefined ? {} : { history: { ...history } }
  }

  #add(peer: PeerId, letter: 'c' | 'i' | 'm'): void {
    const history = this.#entry(peer)
    history.recent = `${history.recent}${letter}`.slice(-recentSteps)
    if (letter === 'c') history.counted += 1
    if (letter === 'i') history.ignored += 1
  }

  #entry(peer: PeerId): History {
    const history = this.#histories.get(peer) ?? {
      recent: '',
      counted: 0,
      ignored: 0,
      returns: 0,
      returnStep: 0,
    }
    this.#histories.set(peer, history)
    return history
  }
}
