/** Reads a study file: the swarm file of a script, with listed members and the section `study`. */

import { readFile } from 'node:fs/promises'
import { parseDocument } from 'yaml'
import * as z from 'zod'
import type { PeerId } from '../messaging/mesh.ts'
import type { ChosenValues } from '../settings/defaults/draft.ts'
import { editionOf } from '../settings/edition.ts'
import { swarmError } from '../settings/swarm-file/errors.ts'
import { withoutFormat } from '../settings/swarm-file/file-format.ts'
import { isOwnRuleSetting } from '../settings/swarm-file/own-rule-setting.ts'
import { checkSettings, type ResolvedSwarm } from '../settings/swarm-file/resolve-swarm.ts'
import { withEditionOf } from '../settings/swarm-file/stored-description.ts'
import { parseSettingsYaml, resolveOwnSwarm } from '../settings/swarm-file/swarm-file.ts'
import { type SwarmSettings, settingRows } from '../settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../util/coded-error.ts'
import { canonicalJson, type Json, sha256, toHex } from '../util/digest.ts'
import { describeAllowed, valueAt } from '../util/settings-table.ts'
import type { DecidedChange } from './membership/site-change.ts'
import { type Choices, listedValues, type StudyTerms, termsSchema } from './terms.ts'

export interface Study {
  /** The SHA-256 digest of `description`. Comments and layout of the file do not count. */
  readonly id: string
  /** The settings and terms, as canonical JSON. */
  readonly description: string
  /** The text of the file. */
  readonly text: string
  /** The values of the settings that the file omits. */
  readonly defaults: ChosenValues
  readonly terms: StudyTerms
  /** The settings of a run that varies nothing. */
  readonly settings: SwarmSettings
  /** The members of new runs, the founder first. `sitesOfRun` has those of a given run. */
  readonly sites: readonly PeerId[]
  /** The latest change of the sites by a vote. `sites`, `settings` and `terms` then differ from the file. */
  readonly changed?: DecidedChange & { readonly before: Study; readonly listId: string }
}

const fileSchema = z.looseObject({
  study: describeAllowed('the section that medoid init --study writes', termsSchema.clone()),
})

/** @throws SWARM_* */
export async function readStudyFile(path: string, defaults?: ChosenValues): Promise<Study> {
  const text = await readFile(path, 'utf8').catch((cause: Error) => {
    throw swarmError({ code: 'SWARM_UNREADABLE', path, reason: cause.message }, { cause })
  })
  return parseStudyFile(text, defaults)
}

/** @param defaults those that were chosen earlier, in place of today's @throws SWARM_* */
export function parseStudyFile(text: string, defaults?: ChosenValues): Study {
  const { study: terms, ...rest } = checkSettings(fileSchema, parseSettingsYaml(text) ?? {})
  const swarm = resolveStudySwarm(withoutFormat(rest).input, defaults)
  const { settings } = swarm
  const sites = [...new Set([terms.founder, ...settings.membership.peers])]
  checkSwarm(swarm, sites)
  for (const [path, choices] of Object.entries(terms.vary)) {
    checkVaried(path, settings)
    checkLists(path, choices, settings)
  }
  const description = canonicalJson({ ...settings, study: terms } as Json)
  return {
    id: toHex(sha256(description)),
    description,
    text,
    defaults: swarm.filled?.chosen ?? {},
    terms,
    settings,
    sites,
  }
}

function resolveStudySwarm(input: unknown, chosen: ChosenValues | undefined): ResolvedSwarm {
  try {
    const swarm = resolveOwnSwarm(input, { isForScript: true, chosen })
    // The study's id has this edition, and its sites have consented to its votes (membership/vote-rules.ts).
    return editionOf(input) === 2 ? withEditionOf(input, swarm) : swarm
  } catch (cause) {
    // That error suggests an open swarm, which a study cannot be.
    if (!isCodedError(cause, 'SWARM_LIST_TOO_SHORT')) throw cause
    const value = `${valueAt(cause.problem, ['members'])}`
    const allowed = 'the number of sites. Lower it, or add the missing ids to membership.peers'
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'n', value, allowed }, { cause })
  }
}

/** Returns the text of the file with the values of its defaults, so that no other release can choose others. */
export function textWithDefaults({ text, defaults }: Study): string {
  if (Object.keys(defaults).length === 0) return text
  const document = parseDocument(text.replaceAll(/\r\n?/g, '\n'))
  for (const [path, value] of Object.entries(defaults)) document.setIn(path.split('.'), value)
  return document.toString({ lineWidth: 0 })
}

/** Checks the section `study` by itself, and fills in its defaults. @throws SWARM_* */
export function completeTerms(study: unknown): StudyTerms {
  return checkSettings(fileSchema, { study }).study
}

/** Also knows the names of former sites. */
export function siteName({ settings, changed }: Study, peer: PeerId): string {
  return settings.membership.names?.[peer] ?? (changed ? siteName(changed.before, peer) : peer)
}

export function siteNames(study: Study, peers: readonly PeerId[]): string {
  return peers.map((peer) => siteName(study, peer)).join(', ')
}

function checkSwarm({ settings, roles, dataset }: ResolvedSwarm, sites: readonly PeerId[]): void {
  const refuse = (field: string, allowed: string, given = valueAt(settings, field.split('.'))) =>
    swarmError({ code: 'SWARM_BAD_VALUE', field, value: JSON.stringify(given) ?? 'absent', allowed })
  if (settings.membership.policy !== 'listed')
    throw refuse('membership.policy', 'listed, because a study names its members')
  if (roles.servers.length > 0) throw refuse('agreement.protocol', 'a protocol without servers in a study')
  if (settings.n !== sites.length)
    throw refuse('n', `${sites.length}: the founder and the members in membership.peers`)
  if (isOwnRuleSetting(settings.agreement.rule)) throw refuse('agreement.rule', 'a built-in rule in a study')
  if (settings.weights !== 'none')
    throw refuse('weights', 'none in a study. Load weights in the script, or use study add --from')
  if (settings.membership.evaluators !== undefined)
    throw refuse('membership.evaluators', 'absent in a study. study add --leave-one-out sets it')
  if (settings.studyRun !== undefined) throw refuse('studyRun', 'absent: medoid study up sets it')
  if (dataset !== undefined)
    throw refuse('task.data', 'absent in a study: each site passes --dataset', dataset)
}

/** The other settings name members or models, or mean nothing to a script. */
const variable = /^(?:f$|seed$|saveEverySteps$|(?:training|privacy|agreement|synchrony|evaluation|limits)\.)/

function checkVaried(path: string, { config = {}, privacy }: SwarmSettings): void {
  const refuse = (allowed: string) =>
    swarmError({ code: 'SWARM_BAD_VALUE', field: 'a name under study.vary', value: path, allowed })
  if (path.startsWith('config.')) {
    if (Object.hasOwn(config, path.slice('config.'.length))) return
    throw refuse('a key that has its default under config. Give it one, as with --set config.lr=0.1')
  }
  if (path === 'training.learningRate')
    throw refuse(
      'config.lr, because a script has its own optimiser. Read it in the script from medoid.config',
    )
  const isSetting = settingRows().some((row) => row.path === path && row.allowed !== undefined)
  if (!isSetting || !variable.test(path))
    throw refuse(
      'config.KEY, f, seed, saveEverySteps, or a single setting under training, privacy, agreement, synchrony, evaluation or limits',
    )
  if (path.startsWith('privacy.') && privacy === undefined)
    throw refuse('another one, because the file has no privacy section')
}

/** Otherwise `[64, 32]` could mean one value or two. */
function checkLists(path: string, choices: Choices, settings: SwarmSettings): void {
  const takesLists = path.startsWith('config.') && Array.isArray(valueAt(settings, path.split('.')))
  if (listedValues(choices).every((value) => Array.isArray(value) === takesLists)) return
  throw swarmError({
    code: 'SWARM_BAD_VALUE',
    field: `${path} under study.vary`,
    value: JSON.stringify(choices),
    allowed: takesLists
      ? 'a list of lists, such as [[64, 32], [16]], because its default is a list'
      : 'a list of single values, because only a key of config whose default is a list takes lists',
  })
}
