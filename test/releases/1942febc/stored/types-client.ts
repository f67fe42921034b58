// Written by scripts/releases/add.ts. Do not change it: a type error here means that programs of this release break.
import type { Alternatives, Argument, Call, NewlyRequired, None, Result, Unreadable } from '../../held-types.ts'
import type * as m from '../src/client.ts'

export type Held = [
  None<Unreadable<m.JoinOptions, { evaluate: Call | undefined; validate: Call | undefined; exchange: object | undefined; local: object | undefined; tables: object | undefined }>>,
  None<Alternatives<m.JoinOptions>>,
  m.Evaluate,
  m.Metric,
  m.Metrics,
  None<Unreadable<m.Swarm, { round: number; rounds: number; steps: number; receive: Call; send: Call; stop: Call; leave: Call }>>,
  None<Alternatives<m.Swarm>>,
  typeof m.dataset,
  typeof m.evaluatesOnly,
  typeof m.member,
  typeof m.name,
  typeof m.phase,
  typeof m.stateDirectory,
  typeof m.members,
  None<Unreadable<Argument<typeof m.join, 1>, { evaluate: Call | undefined; validate: Call | undefined; exchange: object | undefined; local: object | undefined; tables: object | undefined }>>,
  None<NewlyRequired<Argument<typeof m.join, 1>, never>>,
  None<Unreadable<Result<typeof m.join>, { round: number; rounds: number; steps: number; receive: Call; send: Call; stop: Call; leave: Call }>>,
  typeof m.loadWeights,
  m.Model,
  None<Unreadable<m.ShapedArray, { data: object; shape: object }>>,
  None<Alternatives<m.ShapedArray>>,
  None<Unreadable<typeof m.config, { get: Call; has: Call }>>,
  typeof m.seed,
]
