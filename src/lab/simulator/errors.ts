import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'

export type SimProblem =
  | { readonly code: 'SIM_STALLED'; readonly atMs: number }
  | { readonly code: 'SIM_TOO_LONG'; readonly atMs: number; readonly events: number }
  | {
      readonly code: 'SIM_BAD_LINK'
      readonly field: string
      readonly value: number
      readonly allowed: string
    }
  | {
      readonly code: 'SIM_BAD_PARTITION'
      readonly field: string
      readonly value: number
      readonly allowed: string
    }
  | { readonly code: 'SIM_BAD_TRACE'; readonly line: string }
  | { readonly code: 'SIM_BAD_CHOICE'; readonly choice: number; readonly pending: number }

export const simSentences: Sentences<SimProblem> = {
  /**
   * The simulation is deadlocked.
   *
   * No events are left, but a member is still waiting.
   */
  SIM_STALLED: ({ atMs }) =>
    `The run stalled at virtual time ${atMs} ms: members wait for messages that never come. Look at the end of its trace (--trace).`,
  /** The run exceeded its limit of events. */
  SIM_TOO_LONG: ({ atMs, events }) =>
    `The run did not end within ${events} events, at virtual time ${atMs} ms. Raise maxEvents, or look for a livelock.`,
  /** A simulated link is invalid. */
  SIM_BAD_LINK: ({ field, value, allowed }) => `A link's ${field} is ${value}. Give a number ${allowed}.`,
  /** A network partition is invalid. */
  SIM_BAD_PARTITION: ({ field, value, allowed }) =>
    `A partition has ${value} in its ${field}. Give ${allowed}.`,
  /** A line of a trace is invalid. */
  SIM_BAD_TRACE: ({ line }) =>
    `"${printable(line, 80)}" is not a line of a trace. Give the lines that --trace wrote.`,
  /** A delivery schedule chose a message that does not exist. */
  SIM_BAD_CHOICE: ({ choice, pending }) =>
    `The schedule chose message ${choice} of ${pending}. Return a whole number from 0 to ${pending - 1}.`,
}

export const simError = createErrorFactory(simSentences)
