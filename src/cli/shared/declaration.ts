/** What the declarations of all commands share: their context, common options, and parsers for values. */

import type { EventEmitter } from 'node:events'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { backendChoices, kernelChoices } from '../../settings/choices.ts'
import { createLog, logLineOf } from '../../util/log.ts'
import { splitWords } from '../../util/split-words.ts'
import type { ExitCode } from '../../util/terminal/exit-codes.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import { type GivenOption, repeatedOptionWarnings } from './repeated-options.ts'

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

type Values = readonly string[]

/** Collects the values of an option that can be repeated. */
export function collectValues(value: string, before: Values = []): Values {
  return [...before, value]
}

/** Collects values that are separated by commas. They may contain spaces, as names do. */
export function list(value: string, before: Values = []): Values {
  return [...before, ...value.split(',').map((part) => part.trim())]
}

export function addressList(value: string, before: Values = []): Values {
  return [...before, ...splitWords(value)]
}

/** The last `--join` is tried first, so that a script can still override an earlier one. */
export function joinText(value: string, before?: string): string {
  // The shell drops an unset variable, and `--join` then takes the next option for its value.
  if (value.startsWith('--'))
    throw new InvalidArgumentError('The multiaddr is missing. If it comes from a variable, that is empty.')
  return before === undefined ? value : `${value},${before}`
}

/** Drops the line end of a pasted value. */
export const trimmed = (value: string): string => value.trim()

const listParsers: readonly unknown[] = [collectValues, list, addressList, joinText]

/**
 * Makes the commands of `program` warn of each value that a later option replaces. Call it after all declarations. A list
 * must have one of the `listParsers`: it then collects all values, in place of its default.
 */
export function watchRepeatedOptions(program: Command, write: (line: string) => void): void {
  const given: GivenOption[] = []
  const watch = (command: Command): void => {
    for (const option of command.options)
      (command as Command & EventEmitter).prependListener(`option:${option.name()}`, (value?: string) => {
        const name = option.attributeName()
        const isList = listParsers.includes(option.parseArg)
        const text = value === undefined ? `${option.long}` : `${option.long} ${value}`
        if (isList && command.getOptionValueSource(name) === 'default')
          command.setOptionValue(name, undefined)
        if (!isList) given.push({ target: name, text })
        // A list of assignments, such as --set, keeps the last value of each name.
        else if (option.flags.includes('=')) given.push({ target: `${name} ${value?.split('=')[0]}`, text })
      })
    for (const subcommand of command.commands) watch(subcommand)
  }
  watch(program)
  program.hook('preAction', (_, command) => {
    const warnings = repeatedOptionWarnings(given.splice(0))
    if (warnings.length === 0) return
    // With `--log json`, programs parse each line of stderr.
    const { log: format = 'text', logLevel: level = 'warn' } = command.opts()
    const log = createLog({ level, format, write })
    for (const warning of warnings) log.warn(...logLineOf(warning))
  })
}

export function wholeNumber(value: string): number {
  if (!/^\d{1,9}$/.test(value)) throw new InvalidArgumentError('It must be a whole number.')
  return Number(value)
}

export const minCountOption = (): Option =>
  new Option(
    '--min-count <n>',
    'send no statistic, category or metric that comes from fewer than this many values (default: 10)',
  ).argParser(wholeNumber)

export function decimalNumber(value: string): number {
  if (!/^\d{1,9}(?:\.\d{1,17})?$/.test(value))
    throw new InvalidArgumentError('It must be a number, such as 2.5.')
  return Number(value)
}
