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
  SIM_STALLED: ({ atMs }) =>
    `The run stalled at virtual time ${atMs} ms: members wait for messages that never come. Look at the end of its trace (--trace).`,
  SIM_TOO_LONG: ({ atMs, events }) =>
    `The run did not end within ${events} events, at virtual time ${atMs} ms. Raise maxEvents, or look for a livelock.`,
  SIM_BAD_LINK: ({ field, value, allowed }) => `A link's ${field} is ${value}. Give a number ${allowed}.`,
  SIM_BAD_PARTITION: ({ field, value, allowed }) =>
    `A partition has ${value} in its ${field}. Give ${allowed}.`,
  SIM_BAD_TRACE: ({ line }) =>
    `"${printable(line, 80)}" is not a line of a trace. Give the lines that --trace wrote.`,
  SIM_BAD_CHOICE: ({ choice, pending }) =>
    `The schedule chose message ${choice} of ${pending}. Return a whole number from 0 to ${pending - 1}.`,
}

export const simError = createErrorFactory(simSentences)
