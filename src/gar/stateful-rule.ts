/** Makes a rule from a user's factory: a rule with state, which knows the members, the round and the model. */
import { lazy } from '../util/lazy.ts'
import { loadVector, type Vector } from '../util/stored-data.ts'
import { allFinite } from '../util/typed-array.ts'
import { garError } from './errors.ts'
import { requireSettled } from './never-settled.ts'
import { ownRule, ownRuleFailure } from './own-rule.ts'
import { parseRule, type ReadyRule } from './pipeline.ts'
import type { Remembering, RuleState, RuleView } from './rule-state.ts'

/**
 * Creates a rule for one member in one run. The rule must keep in `state` whatever has to survive a restart. medoid
 * stores it after each round, and passes it to the factory of the next process.
 *
 * The factory is also called again, with the stored state, after an interruption, a roster change or `--rounds`. A
 * restart may repeat the last round, with the state from before it. Without a saved round, the model returns to its
 * last checkpoint after a crash of all members, but the state still includes the later rounds.
 */
export type RuleFactory = (
  state: Map<string, Float32Array>,
) => (view: RuleView) => Float32Array | Promise<Float32Array>

export interface StatefulRule {
  /** The name in reports and pictures. */
  readonly name: string
  readonly create: RuleFactory
  /** Keeps each coordinate of the result between honest values, as `>clamp` does. @default false */
  readonly clamp?: boolean
  /** Whether members tell each other their sizes. A private swarm needs false. @default true */
  readonly weighsSizes?: boolean
}

type State = Parameters<RuleFactory>[0]
type TriedRule = ReadyRule & Remembering<TriedRule>

/** Returns the rule that a factory defines. It needs n >= 2f+1, and runs only as `agreement.rule` under local steps. */
export function statefulRule(options: StatefulRule): ReadyRule {
  const { name, create } = options
  const rule: TriedRule = {
    ...plainRule(options, () => {
      throw garError({ code: 'GAR_NEEDS_ROUNDS', rule: name })
    }),
    withRound: trials(options, () => new Map(), 1),
    startWithState(state) {
      const aggregate = lazy(() => create(inMemory(state)))
      const run = async (view: RuleView<Vector>) => {
        try {
          if (typeof aggregate() !== 'function')
            throw new TypeError('it must be a factory: (state) => (view) => vector')
          const result = await aggregate()({
            ...view,
            updates: view.updates.map(copyOf),
            model: view.model.slice(),
          })
          checkState(state)
          return result
        } catch (cause) {
          throw ownRuleFailure(name, cause)
        }
      }
      // A promise that can never resolve ends a simulation with this error. A daemon keeps waiting for it.
      const stuck = () => garError({ code: 'GAR_OWN_RULE_STUCK', rule: name })
      return async (view, { hold }) => {
        const result = await hold(requireSettled(run(view), stuck))
        // The result may be part of the state, and the protocol overwrites it.
        return plainRule(options, () => (result instanceof Float32Array ? result.slice() : result))
      }
    },
  }
  return rule
}

/** Adds the checks of inputs and result, and the clamp. */
function plainRule(
  { name, clamp = false, weighsSizes = true }: StatefulRule,
  aggregate: () => Float32Array,
): ReadyRule {
  return { ...ownRule({ name, clamp, aggregate }), weighsSizes }
}

function copyOf(vector: Vector): Float32Array {
  return loadVector(vector).slice()
}

function inMemory(state: RuleState): State {
  for (const [name, vector] of state) state.set(name, loadVector(vector))
  return state as State
}

/** Also in the simulator, so that a rule does not first fail at a daemon. */
function checkState(state: ReadonlyMap<unknown, unknown>): void {
  for (const [name, value] of state)
    if (typeof name !== 'string' || !(value instanceof Float32Array))
      throw new TypeError(`its state must map strings to Float32Arrays, and "${String(name)}" does not`)
}

/** Lets an attacker try vectors on its own copy of the rule. Each trial works on a copy of the state. */
function trials(options: StatefulRule, before: () => State, round: number): TriedRule['withRound'] {
  return function* (vectors, f) {
    const state = before()
    const attempt = (sizes: ArrayLike<number> = new Array(vectors.size).fill(0)) => {
      const after = structuredClone(state)
      const view = { members: Array.from(vectors.keys(), String), sizes: Array.from(sizes), f, round }
      return { after, result: tryRule(options.create, after, [...vectors.values()], view) }
    }
    const ruleFor = (sizes?: ArrayLike<number>) => plainRule(options, () => attempt(sizes).result)
    yield
    return {
      ...ruleFor(),
      aggregate: (tried, f, extra) => ruleFor(extra?.sizes).aggregate(tried, f),
      withRound: trials(
        options,
        lazy(() => attempt().after),
        round + 1,
      ),
    }
  }
}

/**
 * Runs a rule with an attacker's knowledge, which lacks the honest members' data and model. If the rule cannot answer
 * at once without them, the attacker assumes the trimmed mean. Honest members report a rule's real errors.
 */
function tryRule(
  create: RuleFactory,
  state: State,
  vectors: readonly Vector[],
  known: Pick<RuleView, 'members' | 'sizes' | 'f' | 'round'>,
): Float32Array {
  const assumed = () => parseRule('trmean').aggregate(vectors.map(loadVector), known.f)
  const model = new Float32Array(vectors[0]?.length ?? 0)
  const view = {
    ...known,
    updates: vectors.map(copyOf),
    self: known.members[0] ?? '',
    model,
    layout: flatLayout(model),
  }
  try {
    const result = create(state)(view)
    if (result instanceof Float32Array) return allFinite(result) ? result : assumed()
    result.catch(() => {})
    return assumed()
  } catch {
    return assumed()
  }
}

/** The layout of a model whose tensors are unknown. */
export function flatLayout({ length }: Float32Array): RuleView['layout'] {
  return [{ name: 'parameters', shape: [length], start: 0, end: length }]
}
