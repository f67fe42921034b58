/** Parses the assignments of `--set`. */
import { parse } from 'yaml'
import { commandError } from '../../util/command-errors.ts'

/**
 * Parses one `--set name=value`. The value is YAML, as in a swarm file: `late=0` gives a number, `peers=[a, b]` a list.
 *
 * @param example a valid assignment, for the error message
 * @throws COMMAND_BAD_OPTION
 */
export function parseAssignment(text: string, example: string): { name: string; value: unknown } {
  const at = text.indexOf('=')
  const name = text.slice(0, at)
  const refuse = (allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option: '--set', value: text, allowed })
  if (at < 1 || name.endsWith('.')) throw refuse(`SETTING=VALUE, as in ${example}`)
  try {
    return { name, value: parse(text.slice(at + 1)) }
  } catch {
    throw refuse('SETTING=VALUE with a value in YAML. Put quotes around a text with special characters')
  }
}

type Section = Record<string, unknown>

/** Turns assignments such as `training.steps=200` into nested settings, which override `base`. */
export function applyAssignments(assignments: readonly string[], base: object = {}): Section {
  // Objects without a prototype, so that a name such as `__proto__` is an ordinary key.
  const section = (): Section => Object.create(null)
  const settings = Object.assign(section(), base)
  for (const text of assignments) {
    const { name: path, value } = parseAssignment(text, 'n=7')
    const names = path.split('.')
    const last = names.pop() as string
    let inner = settings
    for (const name of names) {
      inner[name] = Object.assign(section(), isSection(inner[name]) && inner[name])
      inner = inner[name] as Section
    }
    inner[last] = value
  }
  return settings
}

function isSection(value: unknown): value is Section {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
