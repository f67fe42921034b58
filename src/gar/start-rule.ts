import type { Vector } from '../util/stored-data.ts'
import type { ReadyRule } from './pipeline.ts'
import type { Remembering, RuleState, RunningRule } from './rule-state.ts'

type AnyRule = ReadyRule & Partial<Remembering<AnyRule>>

/** Other work gets a turn after this many blocks of coordinates. */
const blocksAtOnce = 128

/** Starts one member's copy of a rule, which keeps `state` up to date. */
export function startRule(first: AnyRule, state: RuleState): RunningRule<ReadyRule> {
  if (first.startWithState !== undefined) return first.startWithState(state)
  let rule = state.size > 0 && first.load ? first.load(new Map(state)) : first
  return async ({ members, updates, f }, { scratch, pause }) => {
    const work = rule.withRound?.(new Map(members.map((peer, i) => [peer, updates[i] as Vector])), f, scratch)
    if (work === undefined) return rule
    let next = work.next()
    for (let blocks = 1; !next.done; blocks++) {
      if (blocks % blocksAtOnce === 0) await pause()
      next = work.next()
    }
    rule = next.value
    state.clear()
    for (const [name, vector] of rule.save?.() ?? []) state.set(name, vector)
    return rule
  }
}
