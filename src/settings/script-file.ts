/**
 * Loads user-written modules: TypeScript or JavaScript files that export an adversary script or an aggregation rule.
 */

import { readFile } from 'node:fs/promises'
import { basename, extname } from 'node:path'
import { attackError } from '../attack/errors.ts'
import { ownAdversary, ownAttack } from '../attack/own-attack.ts'
import type { Attack } from '../attack/parse-attack.ts'
import type { Script } from '../attack/script.ts'
import type { AsyncAttackFactory } from '../attack/vector-attack.ts'
import { garError } from '../gar/errors.ts'
import { ownRule, type VectorFunction } from '../gar/own-rule.ts'
import type { ReadyRule } from '../gar/pipeline.ts'
import { type RuleFactory, statefulRule } from '../gar/stateful-rule.ts'
import { importModule, isModulePath, reasonWithLine } from '../util/module-file.ts'

export interface ScriptFile {
  /** The attack that the script defines. Its name is the name of the file without the extension. */
  readonly attack: Attack
  /** The text of the file. */
  readonly source: string
}

export interface RuleFile {
  /** The exported rule. If the module exports a function, the rule has the name of the file, without its extension. */
  readonly rule: ReadyRule
  /** The text of the file. */
  readonly source: string
}

/** Whether `text` is the path of a module, rather than the text of an attack or a rule. */
export function isScriptPath(text: unknown): text is string {
  return typeof text === 'string' && isModulePath(splitParameters(text).path)
}

/** Splits `./attack.ts:from=10` after the path. */
export function splitParameters(text: string): { readonly path: string; readonly parameters: string } {
  const [, path = text, parameters = ''] = /^(.+\.m?[jt]s):(\w+=[\w=,]*)$/.exec(text) ?? []
  return { path, parameters }
}

/**
 * Reads an attack from a module. Its export `script`, or else its default export, is a script. Without one, its export
 * `attack` must be an `AttackFactory`, or a result of `ownAttack` or `ownAdversary`.
 *
 * @param text the path, which for a factory may have parameters: `./attack.ts:from=10`
 * @throws ATTACK_SCRIPT_UNREADABLE, ATTACK_NO_SCRIPT, ATTACK_BAD_PARAMETER, ATTACK_BAD_VALUE
 */
export async function readScriptFile(text: string): Promise<ScriptFile> {
  const { path, parameters } = splitParameters(text)
  const { source, exported, exports } = await loadModule(path, 'script', (reason, cause) =>
    attackError({ code: 'ATTACK_SCRIPT_UNREADABLE', path, reason }, { cause }),
  )
  const name = nameOf(path)
  const { attack = exported } = exports
  if (parameters !== '' && (isScript(exported) || isAttack(attack)))
    throw attackError({ code: 'ATTACK_BAD_PARAMETER', attack: name, parameter: parameters, known: [] })
  if (isScript(exported)) {
    const options = { decoded: exports.decoded === true }
    return { attack: ownAdversary(name, exported, options), source }
  }
  if (isAttack(attack)) return { attack, source }
  if (typeof attack !== 'function') throw attackError({ code: 'ATTACK_NO_SCRIPT', path })
  return { attack: ownAttack({ name, create: attack as AsyncAttackFactory, parameters }), source }
}

/**
 * Reads a rule from a module. Its export `rule`, or else its default export, must be a function `(vectors, f) =>
 * vector` or a result of `ownRule` or `statefulRule`. Without either, its export `createRule` must be a `RuleFactory`.
 *
 * @throws GAR_FILE_UNREADABLE, GAR_FILE_WITHOUT_RULE
 */
export async function readRuleFile(path: string): Promise<RuleFile> {
  const { source, exported, exports } = await loadModule(path, 'rule', (reason, cause) =>
    garError({ code: 'GAR_FILE_UNREADABLE', path, reason }, { cause }),
  )
  if (isReadyRule(exported)) return { rule: exported, source }
  if (exported === undefined && typeof exports.createRule === 'function')
    return { rule: statefulRule({ name: nameOf(path), create: exports.createRule as RuleFactory }), source }
  if (!isVectorFunction(exported)) throw garError({ code: 'GAR_FILE_WITHOUT_RULE', path })
  return { rule: ownRule({ name: nameOf(path), aggregate: exported }), source }
}

/**
 * If `text` is the path of a module, returns the rule in this module. Otherwise returns `text` itself. Throws as
 * `readRuleFile` does.
 */
export async function ruleFromText(text: string): Promise<string | ReadyRule> {
  return isScriptPath(text) ? (await readRuleFile(text)).rule : text
}

/**
 * Returns the text of a module and one of its exports: the export `name`, or the default export if there is no such
 * export.
 */
async function loadModule(path: string, name: string, unreadable: (reason: string, cause: unknown) => Error) {
  try {
    const source = await readFile(path, 'utf8')
    const exports = await importModule(path)
    return { source, exports, exported: exports[name] ?? exports.default }
  } catch (cause) {
    throw unreadable(reasonWithLine(cause), cause)
  }
}

function nameOf(path: string): string {
  return basename(path, extname(path))
}

function isScript(value: unknown): value is Script {
  return typeof value === 'function'
}

function isAttack(value: unknown): value is Attack {
  return typeof value === 'object' && value !== null && 'wrapMesh' in value && 'text' in value
}

function isVectorFunction(value: unknown): value is VectorFunction {
  return typeof value === 'function'
}

function isReadyRule(value: unknown): value is ReadyRule {
  return typeof value === 'object' && value !== null && 'aggregate' in value && 'text' in value
}
