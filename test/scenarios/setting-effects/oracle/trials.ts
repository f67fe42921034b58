/** Lists the oracle's trials, from the tables of protocols, rules, attacks and settings. */
import { attackTable } from '../../../../src/attack/attack-table.ts'
import { parametersOfAttack } from '../../../../src/attack/parse-attack.ts'
import { ruleTable } from '../../../../src/gar/rule-table.ts'
import { armSchema, scenarioRows } from '../../../../src/lab/scenarios/scenario-schema.ts'
import { mergeSections, type Section } from '../../../../src/lab/scenarios/sweep.ts'
import { protocolTable } from '../../../../src/protocols/protocol-table.ts'
import type { ParameterSet } from '../../../../src/util/parameter.ts'
import { valueAt } from '../../../../src/util/settings-table.ts'
import {
  type Base,
  dataBases,
  underProtocol,
  withDefences,
  withoutDefence,
  withSplittingAttacker,
  withStraggler,
} from './bases.ts'
import { otherValues } from './values.ts'

export interface Trial {
  /** Such as `training.batch=2 | learn on a table`. */
  readonly name: string
  /** The setting or parameter that changes, such as `training.batch` or `attack ipm:tau`. */
  readonly subject: string
  /** The words by which a warning names the subject. */
  readonly words: string
  readonly base: Section
  readonly changed: readonly Section[]
}

export const settingRows = scenarioRows().filter(({ allowed }) => allowed !== undefined)

const sectionOf = (path: string) => path.split('.').slice(0, -1).join('.')

function withValue(settings: Section, path: string, value: unknown): Section {
  const section = path.split('.').reduceRight((inner, name) => ({ [name]: inner }), value)
  return mergeSections(settings, section as Section)
}

const trialName = (subject: string, values: readonly unknown[], { name }: Base) =>
  `${subject}=${values.length > 1 ? 'numbers' : JSON.stringify(values[0]).replaceAll('"', '')} | ${name}`

/** The tables of rules, attacks and protocols give these their values. */
const fromTables = new Set(['attack', 'agreement.protocol', 'agreement.rule', 'agreement.modelRule'])

function settingTrials(base: Base, isChosen: (path: string) => boolean): Trial[] {
  const current = armSchema.safeParse(base.settings).data
  if (current === undefined) return []
  return settingRows
    .filter(({ path }) => isChosen(path) && !fromTables.has(path))
    .flatMap(({ path, allowed = '' }) =>
      otherValues(path, allowed, valueAt(current, path.split('.'))).map((values) => ({
        name: trialName(path, values, base),
        subject: path,
        words: path,
        base: base.settings,
        changed: values.map((value) => withValue(base.settings, path, value)),
      })),
    )
}

/** A word such as `adam`, or a first probability of loss, can switch the other settings of its section on or off. */
function siblingTrials(base: Base, isChosen: (path: string) => boolean): Trial[] {
  return settingTrials(base, isChosen).flatMap(({ name, subject, changed: [settings = {}, ...others] }) => {
    const isSwitch = others.length === 0 || /^(?:network\.loss|agreement\.\w*[rR]ounds)$/.test(subject)
    if (!isSwitch || sectionOf(subject) === '') return []
    const switched = { name: `${base.name}, ${name.split(' | ')[0]}`, settings }
    return settingTrials(switched, (path) => path !== subject && sectionOf(path) === sectionOf(subject))
  })
}

/**
 * Changes each parameter of a rule, an attack or a protocol. If `hasSiblings`, also beside each word of the others.
 *
 * @param textOf returns the setting's value, for a text such as `ipm:tau=2`
 */
function parameterTrials(
  base: Base,
  { path, owner, parameters }: { path: string; owner: string; parameters: ParameterSet },
  textOf = (text: string) => text,
  given: readonly string[] = [],
): Trial[] {
  const settingsWith = (pairs: readonly string[]) =>
    withValue(base.settings, path, textOf(pairs.length === 0 ? owner : `${owner}:${pairs.join()}`))
  const place = { ...base, name: [base.name, ...given].join(', ') }
  return Object.entries(parameters)
    .filter(([name]) => !given.some((pair) => pair.startsWith(`${name}=`)))
    .flatMap(([name, { allowed, default: current, read, words }]) =>
      otherValues('', allowed, current)
        .slice(0, isCommon(name) ? 1 : undefined)
        .flatMap((all) => {
          const values = all.filter((value) => read(`${value}`) !== undefined)
          const subject = `${path} ${owner}:${name}`
          if (values.length === 0) return []
          const trial = {
            name: trialName(subject, values, place),
            subject,
            words: `parameter ${name}`,
            base: settingsWith(given),
            changed: values.map((value) => settingsWith([...given, `${name}=${value}`])),
          }
          if (given.length > 0 || words === undefined || isCommon(name)) return [trial]
          const own = Object.fromEntries(Object.entries(parameters).filter(([other]) => !isCommon(other)))
          const pair = `${name}=${values[0]}`
          return [trial, ...parameterTrials(base, { path, owner, parameters: own }, textOf, [pair])]
        }),
    )
}

/** All attacks have these parameters. */
const isCommon = (name: string) => ['from', 'until', 'every', 'rush', 'claim', 'view'].includes(name)

/** Compares each value of a setting with `reference`. */
function choiceTrials(base: Base, path: string, reference: string, values: readonly string[]): Trial[] {
  return values.map((value) => ({
    name: trialName(path, [value], base),
    subject: `${path} ${value}`,
    words: path,
    base: withValue(base.settings, path, reference),
    changed: [withValue(base.settings, path, value)],
  }))
}

/** A pre-aggregator needs a rule behind it. */
const asRule = (name: string) => (text: string) =>
  ruleTable.get(name)?.kind === 'rule' ? text : `${text}>multikrum`

const rules = [...ruleTable.keys()].filter((name) => name !== 'multikrum').map((name) => asRule(name)(name))

/** These attackers follow the protocol in every round of a tiny scenario. */
const dormantAttack = 'reverse:from=1000'

const isOfLearner = (path: string) =>
  /^(?:task|data|model|training|privacy|evaluation|lookupTables|agreement\.growingBatch)\b/.test(path)
const isOfProtocol = (path: string) =>
  /^(?:agreement\.|synchrony\.|training\.(?:momentum|weightDecay|learningRate\.rate)|task\.apart|f$|byzantine|workMs|crashes)/.test(
    path,
  )
const isOfWaiting = (path: string) => path.startsWith('synchrony.')

export function allTrials(folder: string): Trial[] {
  const protocols = Object.keys(protocolTable).map(underProtocol)
  const learn = underProtocol('learn')
  const withoutDeadlines = {
    name: 'learn with a quorum',
    settings: withValue(learn.settings, 'synchrony.policy', 'quorum'),
  }
  const main = [learn, withDefences(underProtocol('local-steps'))]
  const data = dataBases(folder)
  const [table = learn] = data
  const images = data.filter(({ name }) => name.endsWith('images')).map(withoutDefence)
  const attacks = Object.keys(attackTable)
  return [
    ...protocols.flatMap((base) => [
      ...settingTrials(base, isOfProtocol),
      ...choiceTrials(base, 'agreement.rule', 'multikrum', ['mda', 'median']),
      ...choiceTrials(base, 'agreement.modelRule', 'multikrum', ['median']),
      ...choiceTrials(base, 'attack', dormantAttack, attacks),
      ...parameterTrials(base, {
        path: 'agreement.protocol',
        owner: base.name,
        parameters: protocolTable[base.name]?.parameters ?? {},
      }),
    ]),
    ...main.flatMap((base) => [
      ...choiceTrials(withSplittingAttacker(base), 'agreement.rule', 'multikrum', rules),
      ...siblingTrials(withSplittingAttacker(base), (path) => path.startsWith('agreement.')),
      ...settingTrials(withStraggler(base), isOfWaiting),
      ...siblingTrials(withStraggler(base), isOfWaiting),
      ...[...ruleTable].flatMap(([owner, { parameters }]) =>
        parameterTrials(
          withSplittingAttacker(base),
          { path: 'agreement.rule', owner, parameters },
          asRule(owner),
        ),
      ),
    ]),
    ...Object.entries(attackTable).flatMap(([owner, row]) =>
      (row.poison ? images : main).flatMap((base) =>
        parameterTrials(base, { path: 'attack', owner, parameters: parametersOfAttack(row) }),
      ),
    ),
    ...settingTrials(learn, (path) => !isOfProtocol(path)),
    ...siblingTrials(learn, (path) => /^(?:network|training\.learningRate)\./.test(path)),
    ...siblingTrials(withoutDeadlines, (path) => path === 'network.order'),
    ...data.flatMap((base) => settingTrials(base, isOfLearner)),
    ...siblingTrials(table, (path) => /^(?:task|training\.optimiser|training\.batches)\b/.test(path)),
    ...choiceTrials(table, 'attack', dormantAttack, attacks),
  ]
}
