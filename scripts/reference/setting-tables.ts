/** The settings of swarm files and scenarios in SETTINGS.md. Each meaning stands once in the manual. */
import { isDeepStrictEqual } from 'node:util'
import { scenarioRows } from '../../src/lab/scenarios/scenario-schema.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'
import { settingRows } from '../../src/settings/swarm-file/swarm-schema.ts'
import { type SettingRow, valueAt } from '../../src/util/settings-table.ts'
import { fromReference } from './doc-comments.ts'
import { bareRanges, code, definitions } from './table.ts'

/** The settings and sections that medoid adds itself. Nobody needs their ranges and defaults. */
const setByMedoid = ['modelFile', 'firstModel', 'scriptModel', 'continues', 'studyRun']

/** Sections whose description only repeats their name. */
const plainSections = [
  'task',
  'training',
  'training.learningRate',
  'training.optimiser',
  'agreement',
  'synchrony',
  'membership',
  'evaluation',
  'limits',
]

/** Settings that another page explains further. */
const explainedAt: Readonly<Record<string, string>> = {
  'agreement.commitReveal': 'src/protocols/local-steps/README.md',
  'agreement.boundedTraffic': 'src/agreement/README.md#bytes-under-attack',
  'synchrony.roundLimitMs': 'docs/guides/outages.md#agree-on-a-limit',
  'agreement.profile': 'src/agreement/README.md',
  'membership.sizes': 'src/gar/README.md#lenient',
  lookupTables: 'src/gar/README.md#embedding-tables',
}

/** Settings of scenarios whose description has other words, but the same meaning as in a swarm file. */
const sameInScenarios = ['model', 'agreement.rule']

const isWithin = ({ path }: SettingRow, section: string) => path === section || path.startsWith(`${section}.`)
export const isSetByMedoid = (row: SettingRow) => setByMedoid.some((section) => isWithin(row, section))
const isInformative = ({ path }: SettingRow) => !plainSections.includes(path)
const valueText = (value: unknown) => (typeof value === 'string' && value ? value : JSON.stringify(value))

export function swarmList(): string {
  const written = newSwarm([]).settings
  const rows = settingRows().filter((row) => isInformative(row) && !isSetByMedoid(row))
  return definitions(rows.map((row) => entryOf(withLink(row), valueAt(written, row.path.split('.')))))
}

export function setByMedoidSentence(): string {
  return `medoid adds these settings itself, so never write them: ${setByMedoid.map(code).join(', ')}.`
}

/** Leaves out the settings that swarm files have just so, and the sections that are then empty. */
export function scenarioList(): string {
  const ofSwarms = settingRows()
  const hasSameMeaning = (row: SettingRow) =>
    sameInScenarios.includes(row.path) ||
    ofSwarms.some(({ path, about }) => path === row.path && about === row.about)
  const rows = scenarioRows()
    .filter(isInformative)
    .filter((row) => !ofSwarms.some((other) => isDeepStrictEqual(row, other)))
    .filter((row) => row.allowed !== undefined || !hasSameMeaning(row))
    .map((row) => (hasSameMeaning(row) ? { ...row, about: 'As above.' } : row))
  return definitions(rows.map((row) => entryOf(withoutRepeatedValues(row, ofSwarms))))
}

/** A long description of the allowed values stands only under the swarm file. */
function withoutRepeatedValues(row: SettingRow, ofSwarms: readonly SettingRow[]): SettingRow {
  const isRepeated = ofSwarms.some(({ path, allowed }) => path === row.path && allowed === row.allowed)
  return isRepeated && (row.allowed?.length ?? 0) > 80 ? { ...row, allowed: 'as above' } : row
}

function withLink(row: SettingRow): SettingRow {
  const page = explainedAt[row.path]
  return page === undefined ? row : { ...row, about: `${row.about} [Details](${fromReference(page)}).` }
}

/** @param written the default of an otherwise empty file */
function entryOf(row: SettingRow, written?: unknown): [term: string, meaning: string] {
  const { path, allowed, fallback } = row
  if (allowed === undefined) return [`**${code(path)}**`, meaningOf(row)]
  const setting = code(fallback === undefined ? path : `${path}=${valueText(fallback)}`)
  const isDefault = written === undefined || isDeepStrictEqual(written, fallback)
  const init = isDefault || path === 'edition' ? '' : ` Default: ${code(valueText(written))}.`
  return [`${setting} (${allowedText(allowed)})`, meaningOf(row) + init]
}

/** `a or b or c` becomes `a, b or c`. */
const allowedText = (allowed: string) =>
  /^[\w-]+(?: or [\w-]+)+$/.test(allowed) ? allowed.replace(/ or(?= .* or )/g, ',') : bareRanges(allowed)

/** The page says once that the suffix of a name gives its unit. */
function meaningOf({ about }: SettingRow): string {
  return about
    .replace(/, in (?:milliseconds|bytes)\b/, '')
    .replace(/\bdocs\/[\w/-]+\.md/g, (page) => `[${page}](${fromReference(page)})`)
}
