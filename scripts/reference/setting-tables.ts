/** The tables of swarm files and scenarios in SETTINGS.md. Each meaning stands once in the manual. */
import { isDeepStrictEqual } from 'node:util'
import { newSwarm } from '../../src/commands/swarm/init.ts'
import { scenarioRows } from '../../src/research/scenarios/scenario-schema.ts'
import { settingRows } from '../../src/swarm-file/swarm-schema.ts'
import { type SettingRow, valueAt } from '../../src/util/settings-table.ts'
import { bareRanges, code, table } from './table.ts'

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

/** Settings that another page explains in full. The table has their first sentence, and this link. */
const explainedAt: Readonly<Record<string, string>> = {
  edition: 'See [the differences](UPGRADING.md#editions). If it is absent, the edition is 1',
  'membership.waitForAbsentMs':
    'See [absent members](../guides/SWARMS.md#absent-members). Without it, a run needs all',
  'agreement.commitReveal':
    'See [commitments](protocols/local-steps.md#commit-then-reveal). auto: true where possible, which needs f > 0, edition 2 and the policy synchronous',
  'agreement.profile': 'See [the profiles](protocols/learn.md#profiles)',
  'agreement.serverOptimiser':
    'See [the optimisers](protocols/local-steps.md#the-server-optimiser). auto: nesterov, with [exceptions](#the-defences)',
  'synchrony.waitForSlow':
    'See the limits [with](WAITING-REFERENCE.md#times) and [without commitments](RECOVERY-REFERENCE.md#deadlines)',
  'synchrony.roundLimitMs': 'See [how to choose and write it](../guides/WAITING.md#agree-on-a-limit)',
  'synchrony.deadlineMs':
    'See the times [with](WAITING-REFERENCE.md#times) and [without commitments](RECOVERY-REFERENCE.md#deadlines), and [the condition under attack](PROOFS.md#6-deadlines)',
  'synchrony.minMbitPerSecond': 'See [the times](WAITING-REFERENCE.md#times). If it is absent, it is 1',
  'agreement.rule': 'For own:HASH, see [a rule of your own](RULES.md#a-rule-of-your-own)',
  'agreement.halvings': 'See [the profiles](protocols/learn.md#profiles)',
  'membership.sizes': 'See [sizes](RULES.md#lenient)',
  'membership.names': 'See [names](../guides/MEMBERS.md#names)',
  'data.decimal': 'See [numbers](DATA.md#numbers)',
  f: 'See [how to choose it](../guides/SWARMS.md#choose-f). Servers have their own bound',
  lookupTables: 'See [their effect and the values](RULES.md#embedding-tables)',
}

/** Settings of scenarios whose description has other words, but the same meaning as in a swarm file. */
const sameInScenarios = ['n', 'f', 'model', 'lookupTables', 'agreement.rule']

const isWithin = ({ path }: SettingRow, section: string) => path === section || path.startsWith(`${section}.`)
const isSetByMedoid = (row: SettingRow) => setByMedoid.some((section) => isWithin(row, section))
const isInformative = ({ path }: SettingRow) => !plainSections.includes(path)
const valueText = (value: unknown) => (value === undefined ? 'absent' : code(JSON.stringify(value)))

export function swarmTable(): string {
  const written = newSwarm([]).settings
  const initText = ({ path, allowed, fallback }: SettingRow) => {
    const value = valueAt(written, path.split('.'))
    return allowed === undefined || value === undefined || isDeepStrictEqual(value, fallback)
      ? ''
      : valueText(value)
  }
  const rows = settingRows().filter((row) => isInformative(row) && !isSetByMedoid(row))
  return table(
    ['setting', 'meaning', 'allowed', 'default', '`init` writes'],
    rows.map((row) => [...cellsOf(withLink(row)), initText(row)]),
  )
}

export function setByMedoidTable(): string {
  const all = settingRows()
  const rows = all
    .filter(({ path }) => setByMedoid.includes(path))
    .map((row) => {
      const fields = all
        .filter((field) => field.path.startsWith(`${row.path}.`) && field.allowed !== undefined)
        .map(({ path, since }) => code(path.slice(row.path.length + 1)) + (since ? ` (${since})` : ''))
      return [code(row.path), meaningOf(row), fields.join(', ')]
    })
  return table(['setting', 'meaning', 'fields'], rows)
}

/** Leaves out the settings that swarm files have just so, and the sections that are then empty. */
export function scenarioTable(): string {
  const ofSwarms = settingRows()
  const hasSameMeaning = (row: SettingRow) =>
    sameInScenarios.includes(row.path) ||
    ofSwarms.some(({ path, about }) => path === row.path && about === row.about)
  const rows = scenarioRows()
    .filter(isInformative)
    .filter((row) => !ofSwarms.some((other) => isDeepStrictEqual(row, other)))
    .filter((row) => row.allowed !== undefined || !hasSameMeaning(row))
    .map((row) => (hasSameMeaning(row) ? { ...row, about: 'As above.' } : row))
  return table(['setting', 'meaning', 'allowed', 'default'], rows.map(cellsOf))
}

const firstSentence = (text: string) => text.replace(/(?<=\.) .*/, '')

function withLink(row: SettingRow): SettingRow {
  const link = explainedAt[row.path]
  return link === undefined ? row : { ...row, about: `${firstSentence(row.about)} ${link}.` }
}

function cellsOf(row: SettingRow): string[] {
  const values = row.allowed === undefined ? ['', ''] : [allowedText(row.allowed), valueText(row.fallback)]
  return [nameOf(row), meaningOf(row), ...values]
}

/** `a or b or c` becomes `a, b or c`. */
const allowedText = (allowed: string) =>
  /^[\w-]+(?: or [\w-]+)+$/.test(allowed) ? allowed.replace(/ or(?= .* or )/g, ',') : bareRanges(allowed)

const nameOf = ({ path, allowed }: SettingRow) => (allowed === undefined ? `**${code(path)}**` : code(path))

/** The page says once that the suffix of a name gives its unit. */
function meaningOf({ about, since }: SettingRow): string {
  const meaning = about.replace(/, in (?:milliseconds|bytes)\b/, '')
  return since === undefined ? meaning : `${meaning} Since ${since}.`
}
