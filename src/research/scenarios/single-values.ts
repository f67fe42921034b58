/**
 * Lets a scenario set one value of a section, as in `'task.split': 'dirichlet'`. `initScenario` returns such fields,
 * because spreading a whole section would erase the values that a program has written before it.
 */
import { isDeepStrictEqual } from 'node:util'
import { isSection, type Section } from './sweep.ts'

const singleValue = /^(task|evaluation)\.(\w+)$/

/** Moves single values into their sections. As in a spread, the later field wins. Warns if that loses a value. */
export function withSingleValues(fields: Section): Section {
  const merged = new Map<string, unknown>()
  for (const [field, value] of Object.entries(fields)) {
    const [, section, name] = singleValue.exec(field) ?? []
    const earlier = merged.get(section ?? field)

    if (section === undefined || name === undefined) {
      if (isSection(earlier) && isSection(value)) warnOfDropped(field, earlier, value)
      merged.set(field, value)
    } else if (earlier === undefined || isSection(earlier)) {
      warnIfReplaced(field, earlier?.[name], value)
      merged.set(section, { ...earlier, [name]: value })
    }
  }
  return Object.fromEntries(merged)
}

function warnIfReplaced(path: string, earlier: unknown, value: unknown): void {
  if (earlier === undefined || isDeepStrictEqual(earlier, value)) return
  process.emitWarning(
    `The scenario sets ${path} twice. The later ${JSON.stringify(value)} replaces ${JSON.stringify(earlier)}.`,
  )
}

function warnOfDropped(section: string, earlier: Section, later: Section): void {
  for (const name of Object.keys(earlier).filter((name) => later[name] === undefined))
    process.emitWarning(
      `The scenario ignores the setting ${section}.${name}: a later field ${section} replaces the whole section.`,
    )
}
