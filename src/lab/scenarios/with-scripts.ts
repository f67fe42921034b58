/** Loads the attacks and rules that a scenario names by their files. */
import { dirname, relative, resolve } from 'node:path'
import { isScriptPath, readRuleFile, readScriptFile, splitParameters } from '../../settings/script-file.ts'
import { isSection, type Section } from './sweep.ts'

export interface WithScripts {
  readonly scenario: unknown
  /** The source code of each attack or rule module that the scenario refers to. */
  readonly sources: readonly string[]
  /** The paths of those modules. */
  readonly scripts: readonly string[]
}

const origins = new WeakMap<object, { readonly path: string; readonly nameAndText: string }>()

/** Returns the name and the text of the file from which a scenario has loaded an attack or a rule. */
export const fileOfCode = (code: object): string | undefined => origins.get(code)?.nameAndText

/** Returns the path of that file. */
export const pathOfCode = (code: object): string | undefined => origins.get(code)?.path

/**
 * Loads the attacks and rules that a scenario gives as file names, such as `attack: './my-attack.ts'`. Returns a copy
 * of the scenario in which the loaded attacks and rules replace these file names.
 *
 * @param scenarioPath the path of the scenario file. The file names are relative to its directory
 * @throws ATTACK_SCRIPT_UNREADABLE, ATTACK_NO_SCRIPT, GAR_FILE_UNREADABLE, GAR_FILE_WITHOUT_RULE
 */
export async function withScripts(scenario: unknown, scenarioPath: string): Promise<WithScripts> {
  const sources = new Map<string, string>()
  const loader = (read: (file: string) => Promise<{ readonly source: string; readonly value: object }>) => {
    const loaded = new Map<string, ReturnType<typeof read>>()
    const load = async (setting: unknown): Promise<unknown> => {
      if (Array.isArray(setting)) return Promise.all(setting.map(load))
      if (!isScriptPath(setting)) return setting
      const file = resolve(dirname(scenarioPath), setting)
      // Arms load at the same time, and those that name one file must get one object.
      const loading = loaded.get(file) ?? read(file)
      loaded.set(file, loading)
      const { source, value } = await loading
      sources.set(file, source)
      const nameAndText = `${relative(dirname(scenarioPath), file)}\n${source}`
      origins.set(value, { path: splitParameters(file).path, nameAndText })
      return value
    }
    return load
  }
  const loadAttack = loader(async (file) => {
    const { attack, source } = await readScriptFile(file)
    return { value: attack, source }
  })
  const loadRule = loader(async (file) => {
    const { rule, source } = await readRuleFile(file)
    return { value: rule, source }
  })
  const loadSection = async (section: unknown): Promise<unknown> => {
    if (!isSection(section)) return section
    const { attack, agreement, arms } = section
    // This keeps the order of the fields, which decides the order of a sweep.
    return {
      ...section,
      ...(attack === undefined ? {} : { attack: await loadAttack(attack) }),
      ...(isSection(agreement) ? { agreement: await withRules(agreement, loadRule) } : {}),
      ...(Array.isArray(arms) ? { arms: await Promise.all(arms.map(loadSection)) } : {}),
    }
  }
  const loaded = await loadSection(scenario)
  // Scripts finish loading in any order, and the digests of runs must not depend on it.
  const sorted = [...sources].sort()
  return {
    scenario: loaded,
    sources: sorted.map(([, source]) => source),
    scripts: sorted.map(([file]) => splitParameters(file).path),
  }
}

async function withRules(agreement: Section, load: (rule: unknown) => Promise<unknown>): Promise<Section> {
  const { rule, modelRule } = agreement
  return {
    ...agreement,
    ...(rule === undefined ? {} : { rule: await load(rule) }),
    ...(modelRule === undefined ? {} : { modelRule: await load(modelRule) }),
  }
}
