/** The tables of the README and docs/results.md, and the figures that their sentences quote. */
import { code, table } from '../../scripts/reference/table.ts'
import { largestLead, percent, spread } from './format.ts'
import { type Measurements, valuesOf } from './measurements.ts'
import {
  adaptive,
  ascent,
  bestResponse,
  lowIds,
  margin,
  noBackdoor,
  predicted,
  signFlip,
  strict,
  trueSizes,
  twins,
  withBalancedBatches,
} from './plan.ts'

/** Returns a row for each label, with the cells of the label's value. */
const rows = <T>(labelled: Readonly<Record<string, T>>, cells: (value: T) => string[]) =>
  Object.entries(labelled).map(([label, value]) => [label, ...cells(value)])

function headline(runs: Measurements): string {
  const methods = {
    'plain averaging (FedAvg)': 'fedavg',
    'LEARN with MDA': 'learn-mda',
    'LEARN with the median': 'learn-median',
    'the default protocol': 'default',
  }
  return table(
    ['method', 'no attack', 'simple attack', 'strongest known attack'],
    rows(methods, (method) => [
      spread(runs.of('five-sites', method)),
      spread(runs.of('five-sites', method, signFlip)),
      spread(runs.worst('five-sites', method, ...(method === 'learn-mda' ? [lowIds] : [predicted(method)]))),
    ]),
  )
}

function price(runs: Measurements): string {
  const row = (label: string, task: string, change = (method: string) => method) => {
    const [fedAvg, medoid] = [runs.of(task, change('fedavg')), runs.of(task, change('default'))]
    return [label, spread(fedAvg), spread(medoid), largestLead(fedAvg, medoid)]
  }
  return table(
    ['task', 'FedAvg', 'default', "FedAvg's largest lead in a seed"],
    [
      ...['five-sites', 'seven-sites', 'movielens', 'sizes'].map((task) => row(code(task), task)),
      row('`sizes`, with the balanced batches of `init`', 'sizes', withBalancedBatches),
      row('`sizes-script`', 'sizes-script'),
      row('`sizes-script`, with `balanced_loss`', 'sizes-script-balanced'),
    ],
  )
}

function harm(runs: Measurements): string {
  const tasks = ['five-mild', 'fashion', 'words', 'bert', 'landmine']
  return table(
    ['task', 'no attack', 'attacked', 'the worst attack that was tried'],
    tasks.flatMap((task) => {
      const worst = runs.worst(task, 'default', predicted('default'))
      const [run] = worst
      if (run === undefined) return []
      const knowledge = run.method === 'default' ? '' : ', with predicted batches'
      const attack = code(run.attack.replace(/:.*/, '')) + knowledge
      return [[code(task), spread(runs.of(task, 'default')), spread(worst), attack]]
    }),
  )
}

function knowledge(runs: Measurements): string {
  const rules = ['default', 'median']
  const row = (label: string, methods: string[], attack: string) => [
    label,
    ...methods.map((method) => spread(runs.of('five-sites', method, attack))),
  ]
  return table(
    ['the attacker of `five-sites`', 'default rule', 'median'],
    [
      row('`margin`, estimating the updates from earlier rounds', rules, margin),
      row("`margin`, training on the honest sites' data (`samples=twins`)", rules, twins),
      row('`margin`, with predicted batches', rules.map(predicted), margin),
      row('`ascent`, with predicted batches', rules.map(predicted), ascent),
      row('`best-response`, with predicted batches', rules.map(predicted), bestResponse),
      row('`adaptive`, with predicted batches', rules.map(predicted), adaptive),
    ],
  )
}

function rules(runs: Measurements): string {
  const methods = { default: 'default', median: 'median', 'trimmed mean': 'trmean', MDA: 'mda', Krum: 'krum' }
  return table(
    ['rule', 'accuracy'],
    rows(methods, (method) => [spread(runs.of('seven-sites', predicted(method), margin))]),
  )
}

function hospitals(runs: Measurements): string {
  return table(
    ['attack', 'default: accuracy', 'AUC', 'MDA: accuracy', 'AUC'],
    rows({ none: 'none', '`label-flip`': 'label-flip', '`ascent`': ascent }, (attack) =>
      ['default', 'mda']
        .map((method) => runs.of('hospitals', method, attack))
        .flatMap((seeds) => [spread(seeds), spread(seeds, 'auc')]),
    ),
  )
}

function batchNorm(runs: Measurements): string {
  return table(
    ['task', 'no attack', 'attacked', 'frozen, attacked', 'frozen with `balanced_loss`, attacked'],
    ['satellite', 'resnet'].map((task) => [
      code(task),
      spread(runs.of(task, 'default')),
      ...['', '-frozen', '-frozen-balanced'].map((variant) => spread(runs.worst(task + variant, 'default'))),
    ]),
  )
}

function outages(runs: Measurements): string {
  const unattacked = { 'two are offline (`outage`)': 'outage', 'one is offline (`shards`)': 'shards' }
  return table(
    ['of seven sites', 'default', 'FedAvg of those present'],
    rows(unattacked, (task) => [spread(runs.of(task, 'default')), spread(runs.of(task, 'fedavg'))]),
  )
}

function backdoors(runs: Measurements): string {
  const attacks = {
    'sending the honest mean': noBackdoor,
    '`backdoor`': 'backdoor',
    '`bounded-backdoor`': 'bounded-backdoor',
  }
  return table(
    ['attack on `mild-skew`', 'accuracy', 'success', 'success under the strict rule'],
    rows(attacks, (attack) => [
      spread(runs.of('mild-skew', 'default', attack)),
      ...['default', strict].map((method) => spread(runs.of('mild-skew', method, attack), 'backdoorSuccess')),
    ]),
  )
}

export function tablesOf(runs: Measurements): Record<string, string> {
  const tables = { headline, price, harm, knowledge, rules, hospitals, batchNorm, outages, backdoors }
  return Object.fromEntries(Object.entries(tables).map(([name, write]) => [name, write(runs)]))
}

export function quotesOf(runs: Measurements): Record<string, string> {
  const [timed, untimed] = [runs.worst('slow-site', 'default'), runs.of('slow-site', 'default')]
  return {
    unattacked: percent(runs.of('five-sites', 'fedavg')),
    reference: spread(runs.of('five-sites', 'reference')),
    leftOut: spread(runs.of('five-sites', 'left-out')),
    medianUnattacked: spread(runs.of('five-sites', 'median')),
    trueSizes: spread(runs.of('five-sites', predicted('default'), trueSizes)),
    learnMildAttacked: spread(runs.worst('five-mild', lowIds)),
    sevenLeftOut: spread(runs.of('seven-sites', 'left-out')),
    withDefences: spread(runs.of('seven-sites', 'default', margin)),
    withoutDefences: spread(runs.of('seven-sites', 'rule-only', margin)),
    sizesGap: largestLead(runs.of('sizes', 'fedavg'), runs.of('sizes', 'default')),
    hospitalsFedAvgAuc: spread(runs.of('hospitals', 'fedavg'), 'auc'),
    hospitalsLeftOutAuc: spread(runs.of('hospitals', 'left-out'), 'auc'),
    skewedStack: spread(runs.of('stack-0.1', 'learn-mda')),
    outageAttacked: spread(runs.worst('outage', 'default')),
    outageFeigned: spread(runs.worst('feigned-outage', 'default')),
    outageMedian: spread(runs.worst('outage', 'median')),
    timed: spread(timed),
    untimed: spread(untimed),
    timedMinutes: `${Math.max(...valuesOf(timed, 'virtualMinutes'))}`,
    untimedMinutes: `${Math.max(...valuesOf(untimed, 'virtualMinutes'))}`,
    scanners: spread(runs.of('small-scanners', 'default')),
    scannersStrict: spread(runs.of('small-scanners', strict)),
    attackedLeeway: spread(runs.worst('movielens', 'default')),
    withoutLeeway: spread(runs.of('movielens', 'default lookupTables=none')),
    wordsBalanced: spread(runs.worst('words-balanced', 'default')),
    landmineBalanced: spread(runs.worst('landmine-balanced', 'default')),
    calibrated: spread(runs.of('landmine-balanced', 'default'), 'siteCalibrationError'),
    uncalibrated: spread(runs.of('landmine-balanced', 'default'), 'calibrationError'),
  }
}
