/**
 * Reads and writes the two text formats of a swarm: the YAML file that people write, and the canonical JSON
 * that the founder signs.
 */
import { readFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { stringify } from 'yaml'
import { isModelFile } from '../../model/training/open-model.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { canonicalJson, type Json } from '../../util/digest.ts'
import { valueAt } from '../../util/settings-table.ts'
import { parseYaml } from '../../util/settings-yaml.ts'
import { withoutTableKeyword } from '../lookup-tables.ts'
import { withoutDirectory } from './data-directory.ts'
import { swarmError } from './errors.ts'
import { scriptFileTitle, withoutFormat } from './file-format.ts'
import { hasMdaOnModels } from './mda-on-models.ts'
import {
  chooseDefaults,
  type ResolvedSwarm,
  resolveUncheckedSwarm,
  resolveWrittenSwarm,
  type WrittenOptions,
} from './resolve-swarm.ts'
import { withReadingOf, withSignedReading } from './signed-reading.ts'
import { withoutUpgradeNotice } from './stored-description.ts'
import { type SwarmSettings, settingRows } from './swarm-schema.ts'

/** Changes the unchecked settings of a file, as `--set` does. */
type Override = (written: object) => object

/** @throws SWARM_UNREADABLE, SWARM_NOT_YAML, and the errors of `resolveSwarm` */
export async function readSwarmFile(path: string, override?: Override): Promise<ResolvedSwarm> {
  const text = await readFile(path, 'utf8').catch((cause: Error) => {
    throw swarmError({ code: 'SWARM_UNREADABLE', path, reason: cause.message }, { cause })
  })
  return withModelBeside(path, parseSwarmFile(text, override))
}

/**
 * Returns the swarm with absolute paths to its ONNX file and initial weights. In the swarm file, these paths are
 * relative to that file's directory.
 */
function withModelBeside(path: string, swarm: ResolvedSwarm): ResolvedSwarm {
  const { model, weights } = swarm.settings
  const pathOf = (file: string) => resolve(dirname(path), file)
  const isFile = typeof model === 'string' && isModelFile(model)
  const settings = {
    ...swarm.settings,
    model: isFile ? pathOf(model) : model,
    weights: weights === 'none' ? weights : pathOf(weights),
  }
  return { ...swarm, settings }
}

/** @throws SWARM_NOT_YAML, and the errors of `resolveSwarm` */
export function parseSwarmFile(text: string, override?: Override): ResolvedSwarm {
  const value = parseSettingsYaml(text)
  if (valueAt(value, ['study']) !== undefined) {
    const allowed =
      'absent in the file of a single run. Start a study with medoid study up, or try it with medoid study rehearse'
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'study', value: 'set', allowed })
  }
  const { input, format } = withoutFormat(value ?? {})
  const isForScript = format === undefined ? text.includes(scriptFileTitle) : format === 'script-1'
  const isMapping = typeof input === 'object' && input !== null && !Array.isArray(input)
  const written = override && isMapping ? override(input) : input
  // The file of a study's run lists every default, which nobody has chosen.
  const isGenerated = valueAt(written, ['studyRun']) !== undefined
  return {
    ...resolveOwnSwarm(written, { isForScript }),
    ...(format && { fileFormat: format }),
    ...(value === null && { isFileEmpty: true }),
    ...(isForScript && { isForScript, written: isGenerated ? undefined : written }),
  }
}

/** @throws SWARM_NOT_YAML */
export function parseSettingsYaml(text: string): unknown {
  try {
    return parseYaml(text)
  } catch (cause) {
    throw swarmError({ code: 'SWARM_NOT_YAML', reason: reasonOf(cause) }, { cause })
  }
}

/** Like `resolveWrittenSwarm`, for settings that the operator of this peer wrote. They may name a directory of data. */
export function resolveOwnSwarm(value: unknown, options?: WrittenOptions): ResolvedSwarm {
  const { input, ...local } = withoutDirectory(value)
  const swarm = resolveWrittenSwarm(input, options)
  if (swarm.settings.continues === undefined) return { ...swarm, ...local }
  const allowed = 'absent: medoid up --rounds sets it'
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'continues', value: 'set', allowed })
}

/** Returns the settings as the JSON text that the founder signs. Equal settings always give the same text. */
export function formatSwarmDescription(settings: SwarmSettings): string {
  return canonicalJson(withSignedReading(withoutTableKeyword(settings)) as Json)
}

/**
 * Parses a swarm's settings from the JSON text that the founder signs. The text may come from another machine.
 *
 * @throws SWARM_NOT_YAML, and the errors of `resolveSwarm`
 */
export function parseSwarmDescription(description: string): ResolvedSwarm {
  const signed = decodeSwarmDescription(description)
  return withReadingOf(signed, resolveUncheckedSwarm(signed))
}

/** Returns `swarm` with the reading of the stored run, if there is one. @param stored its signed description */
export function withStoredReading(stored: string | undefined, swarm: ResolvedSwarm): ResolvedSwarm {
  return stored === undefined ? swarm : withReadingOf(decodeSwarmDescription(stored), swarm)
}

/** Returns the settings in a swarm's signed description, without checking them. @throws SWARM_NOT_YAML */
export function decodeSwarmDescription(description: string): unknown {
  try {
    return JSON.parse(withoutUpgradeNotice(description))
  } catch (cause) {
    throw swarmError({ code: 'SWARM_NOT_YAML', reason: 'the received description is not JSON' }, { cause })
  }
}

const lineWidth = 100
const inline = { collectionStyle: 'flow', lineWidth: 0 } as const

/**
 * Returns the YAML file for `settings`. Comments in the file explain each setting and list its allowed values.
 *
 * @param isPlain whether the file forbids further defaults. By default it does so if they would change the swarm
 */
export function formatSwarmFile(settings: SwarmSettings, isPlain = lacksDefaults(settings)): string {
  const lines = [
    '# A swarm of medoid. Start the founder with: medoid up --swarm <this file>',
    '# Another value of any setting makes another swarm, with another id.',
    ...(isPlain ? ['', '# medoid adds nothing to the settings below.', 'defaults: plain'] : []),
  ]
  for (const { path, about, allowed } of settingRows()) {
    const names = path.split('.')
    const indent = '  '.repeat(names.length - 1)
    const given = valueAt(settings, names)
    const value = allowed === undefined || given === undefined ? '' : ` ${stringify(given, inline).trimEnd()}`
    const comment = allowed === undefined ? about : `${about} (${allowed})`
    lines.push('', ...wrap(comment, lineWidth - indent.length).map((line) => `${indent}# ${line}`))
    // An optional setting that is absent becomes a comment, because any value would give the swarm another id.
    lines.push(`${indent}${given === undefined ? '# ' : ''}${names.at(-1)}:${value}`)
  }
  return `${lines.join('\n')}\n`
}

function lacksDefaults(settings: SwarmSettings): boolean {
  const { input } = withoutDirectory(settings)
  return Object.keys(chooseDefaults(input, false)).length > 0 || hasMdaOnModels(resolveUncheckedSwarm(input))
}

function wrap(text: string, width: number): string[] {
  const lines = ['']
  for (const word of text.split(' ')) {
    const line = lines.at(-1) as string
    if (line !== '' && line.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`
  }
  return lines
}
