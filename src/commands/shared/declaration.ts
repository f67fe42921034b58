/** What the declarations of all commands share: their context, common options, and parsers for values. */

import { InvalidArgumentError, Option } from 'commander'
import { listedWaysBack, waysBack } from '../../model/trainer/ways-back.ts'
import { backendChoices, kernelChoices } from './choices.ts'
import { commandError } from './errors.ts'
import type { ExitCode } from './exit-codes.ts'
import type { Screen } from './terminal.ts'

/** The process in which a command runs. */
export interface CommandContext {
  readonly screen: Screen
  readonly print: (line: string) => void
  /** Aborts when the user asks the command to stop. */
  readonly signal: AbortSignal
  /** Sets the exit code to use if the command does not throw. */
  readonly setExitCode: (code: ExitCode) => void
  /** Sets how long the command may take to finish after a request to stop. */
  readonly setGraceMs: (ms: number) => void
  /** Lets the command continue after a write to standard output has failed. */
  readonly outliveOutput: () => void
}

export function backendOption(): Option {
  return new Option(
    '--backend <name>',
    'engine that computes the gradients (auto: the fastest that works here)',
  )
    .choices(backendChoices)
    .default('auto')
}

export function kernelsOption(): Option {
  return new Option(
    '--kernels <name>',
    'code that computes the rules: WebAssembly SIMD, or plain JavaScript as the reference (default: the fastest that works here)',
  ).choices(kernelChoices)
}

export function examples(...lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`
}

/** Collects the values of an option that can be repeated. */
export function collectValues(value: string, before: readonly string[]): readonly string[] {
  return [...before, value]
}

export function list(value: string): readonly string[] {
  return value.split(',').map((part) => part.trim())
}

export function wholeNumber(value: string): number {
  if (!/^\d{1,9}$/.test(value)) throw new InvalidArgumentError('It must be a whole number.')
  return Number(value)
}

export const minCountOption = (): Option =>
  new Option(
    '--min-count <n>',
    'send no statistic, category or metric that comes from fewer than this many values (default: 10, which only warns before edition 3)',
  ).argParser(wholeNumber)

export function decimalNumber(value: string): number {
  if (!/^\d{1,9}(?:\.\d{1,17})?$/.test(value))
    throw new InvalidArgumentError('It must be a number, such as 2.5.')
  return Number(value)
}

export function checkWaysBack(): void {
  const value = listedWaysBack().find((word) => !waysBack.some((way) => way === word))
  const allowed = `one of ${waysBack.join(', ')}`
  if (value)
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: 'A word of MEDOID_COMPAT', value, allowed })
}
