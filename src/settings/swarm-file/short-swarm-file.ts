/** The swarm files of `medoid init`. They have only what a user decides, because all other settings have defaults. */
import { isDeepStrictEqual } from 'node:util'
import { stringify } from 'yaml'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { valueAt, withSettings } from '../../util/settings-table.ts'
import { isPlain } from '../defaults/with-defaults.ts'
import { withDirectory, withoutDirectory } from './data-directory.ts'
import { scriptFileTitle, withFormat } from './file-format.ts'
import { chooseDefaults, type ResolvedSwarm } from './resolve-swarm.ts'
import { whyNoEffect } from './script-effects.ts'
import { settingRows } from './swarm-schema.ts'

const comments: Readonly<Record<string, string>> = {
  name: 'shown on the dashboard',
  n: 'members, the founder included',
  f: 'how many of them may fail or attack',
  'task.data': 'mnist, or own: each member passes up --dataset',
  'data.kind': 'images, table, arrays or text',
  'data.target': 'the column to predict',
  model: 'a built-in model, or an ONNX file beside this one',
  weights: 'a safetensors file with the initial weights',
  config: 'such as {lr: 0.1}; the script reads it from medoid.config',
  'training.steps': 'rounds',
  'privacy.epsilon': 'the most that a member spends in a run',
  'agreement.protocol': 'local-steps, which is the default protocol, or learn',
  'agreement.rule': "combines the members' updates",
  'synchrony.roundLimitMs': "the limit on a round's training: milliseconds, or a time such as 3h",
  'membership.policy': 'open: anyone may join; listed: only the ids in peers',
  'membership.peers': 'the ids that medoid key prints at the other members',
}

/** Returns the paths of the settings that every founder should look at. */
function decisions({ settings: { task, data, privacy }, modelKind }: ResolvedSwarm, isForScript: boolean) {
  const ofSwarm = ['n', 'f', 'training.steps', 'agreement.protocol', 'membership.policy', 'membership.peers']
  if (isForScript || modelKind === 'own') return ofSwarm
  const hasTarget = task.data === 'own' && data.kind === 'table'
  // A private swarm's model follows from its data.
  return [...ofSwarm, 'task.data', ...(privacy ? [] : ['model']), ...(hasTarget ? ['data.target'] : [])]
}

const leafPaths = () => settingRows().flatMap(({ path, allowed }) => (allowed === undefined ? [] : path))

const at = (settings: unknown, path: string) => valueAt(settings, path.split('.'))

/**
 * Returns the settings of the shortest file for `swarm`: the main decisions, and those that differ from their defaults.
 *
 * @param stated the unchecked settings that the user has chosen. They are written in any case
 */
export function shortSettings(swarm: ResolvedSwarm, stated: unknown, isForScript: boolean): unknown {
  const settings = withDirectory(swarm)
  const valuesAt = (paths: readonly string[]) =>
    Object.fromEntries(paths.map((path) => [path, at(stated, path) ?? at(settings, path)]))
  const chosen = leafPaths().filter((path) => path !== 'edition' && at(stated, path) !== undefined)
  const first = isPlain(stated) ? { defaults: 'plain' } : {}
  let written = withSettings(first, valuesAt([...decisions(swarm, isForScript), ...chosen]))

  const counts = (path: string) => path !== 'edition' && !(isForScript && whyNoEffect(path, swarm)?.isFinal)
  // A setting that is added can change the defaults of others.
  for (;;) {
    const defaults = chooseDefaults(withoutDirectory(written).input, isForScript)
    const missing = settingRows().flatMap(({ path, allowed, fallback }) => {
      const value = at(settings, path)
      const isOpen = allowed !== undefined && at(written, path) === undefined && value !== undefined
      return isOpen && counts(path) && !isDeepStrictEqual(value, defaults[path] ?? fallback) ? path : []
    })
    if (missing.length === 0) return written
    written = withSettings(written, valuesAt(missing))
  }
}

const defaultsHint =
  '# All other settings have defaults. medoid check <this file> --settings prints them, with their meanings.'

/** @param written the result of `shortSettings` */
export function formatShortSwarmFile(written: unknown, isForScript: boolean, heading?: string): string {
  const usual = isForScript
    ? `${scriptFileTitle} Start it with: medoid up --swarm <this file> --trainer '${exampleTrainer()}'`
    : '# A swarm of medoid. Start the founder with: medoid up --swarm <this file>'
  const lines = [
    heading ?? usual,
    defaultsHint,
    ...(isPlain(written) ? [commented('defaults: plain', 'no defences and no tuning')] : []),
    ...settingLines(written, isForScript ? ['config'] : []),
  ]
  return withFormat(`${lines.join('\n')}\n`, isForScript ? 'script-1' : 'swarm-1')
}

const commented = (line: string, comment?: string) => (comment ? `${line.padEnd(27)} # ${comment}` : line)

const inline = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()

/** @param offered the paths of the settings that appear as a comment if they have no value */
function settingLines(written: unknown, offered: readonly string[]): string[] {
  const lines: string[] = []
  let open: string[] = []
  for (const path of leafPaths()) {
    const [names, value] = [path.split('.'), at(written, path)]
    if (value === undefined && !offered.includes(path)) continue
    for (const [depth, name] of names.slice(0, -1).entries())
      if (open.slice(0, depth + 1).join() !== names.slice(0, depth + 1).join())
        lines.push(`${'  '.repeat(depth)}${name}:`)
    open = names
    const entry = value === undefined ? `# ${names.at(-1)}:` : `${names.at(-1)}: ${inline(value)}`
    lines.push(commented('  '.repeat(names.length - 1) + entry, comments[path]))
  }
  return lines
}
