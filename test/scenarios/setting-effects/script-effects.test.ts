/** Tries every row of `scriptEffects`: a changed value must change something exactly where the table says so. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { gradientFormatOf } from '../../../src/agreement/gradients/format.ts'
import { foundingModel } from '../../../src/daemon/launch/founding-model.ts'
import { startTimeoutMs } from '../../../src/daemon/recovery/handover.ts'
import { swarmTimes } from '../../../src/daemon/waiting/swarm-times.ts'
import { modelShape, writeModel } from '../../../src/model/files/model-file.ts'
import type { Trainer } from '../../../src/model/trainer/trainer.ts'
import { deviationOptions } from '../../../src/settings/common-deviation.ts'
import { chooseTables } from '../../../src/settings/swarm-file/choose-tables.ts'
import { scriptEffects, whyNoEffect } from '../../../src/settings/swarm-file/script-effects.ts'
import { settingRows } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { fates } from '../../unit/daemon/membership/setting-fates.ts'
import {
  absence,
  asScript,
  environment,
  learnerOf,
  mechanism,
  type Observer,
  outage,
  refusal,
  roundLimits,
  swarmWith,
  training,
  waiting,
} from './observers.ts'

const paths = settingRows().flatMap(({ path, allowed }) => (allowed === undefined ? [] : path))

test('every setting of the schema has a row', () => {
  assert.deepEqual(Object.keys(scriptEffects).sort(), paths.toSorted())
})

const firstModel: Observer = async (set) => {
  await using folder = await makeTemporaryDirectory('medoid-test-')
  const script = asScript(learnerOf(0))
  const file = join(folder.path, 'file')
  await writeModel(file, { ...modelShape(8), layout: script.layout }, new Float32Array(8).fill(5), {})
  await foundingModel(script as Trainer, swarmWith(set.map((text) => text.replace('FILE', file))), {
    founder: 'a',
  })
  return script.parameters()
}

const foundTables: Observer = (set) =>
  chooseTables(swarmWith(set), { layout: asScript(learnerOf(0)).layout, tables: ['w'] })

const digest = 'b'.repeat(64)
const learn = ['agreement.protocol=learn']
const listed = ['membership.policy=listed', 'membership.peers=[M1, M2, M3]']
const isPrivate = ['privacy.epsilon=1']
const hurried = ['synchrony.deadlineMs=2000', 'limits.lingerMs=0', 'training.steps=5']
const otherModel = [`firstModel=${digest}`]

/** A change, the observer that sees it, and the settings that it needs. */
const trials: readonly (readonly [change: string, observe: Observer, base?: readonly string[]])[] = [
  ['name=other', training],
  ['n=5', training],
  ['f=0', training],
  ['seed=2', environment],
  ['config={lr: 1}', environment],
  ['task.data=./scans', environment],
  ['model=9', refusal],
  ['weights=FILE', firstModel],
  [`firstModel=${digest}`, refusal],
  ['modelFile.bytes=32', refusal, otherModel],
  [`scriptModel.frozen=${digest}`, refusal],
  [`scriptModel.statistics=${digest}`, refusal],
  ['scriptModel.buffers=4', training],
  ['training.steps=2', training],
  ['training.momentum=0.1', training, ['training.momentum=0.5']],
  ['training.scriptMomentum=0.5', training],
  ['privacy.epsilon=2', mechanism, isPrivate],
  ['privacy.delta=1e-6', mechanism, isPrivate],
  ['privacy.sampling=0.2', mechanism, isPrivate],
  ['privacy.clip=2', mechanism, isPrivate],
  ['agreement.protocol=learn', training],
  ['agreement.profile=garfield', training, learn],
  ['agreement.halvings=3', waiting, [...learn, 'agreement.profile=proven']],
  ['agreement.rounds=2', training, learn],
  ['agreement.modelRounds=2', training, learn],
  ['agreement.rule=median', training],
  ['agreement.modelRule=median', training, [...learn, 'n=5', 'agreement.rounds=0']],
  // test/unit/agreement/quantised-gradients.test.ts trains a model that is large enough.
  [
    'agreement.gradientBits=8',
    (set) => gradientFormatOf(swarmWith(set).plan),
    [...learn, 'model=20000', 'training.steps=4'],
  ],
  // test/unit/agreement/bounded-traffic.test.ts has attackers that meet these limits.
  ['agreement.boundedTraffic=false', (set) => swarmWith(set).plan.lastBitsFrom, learn],
  ['agreement.equalModels=true', training, learn],
  ['agreement.tableLeeway=false', foundTables, [...learn, 'lookupTables=auto']],
  ['agreement.measuringRound=true', training, ['scriptModel.buffers=1', 'training.steps=5']],
  // test/scenarios/e2e/sparse-columns.test.ts has daemons that agree on such columns.
  ['agreement.sparseColumns=true', (set) => deviationOptions(swarmWith(set).settings)],
  ['agreement.commitReveal=false', training],
  // Nesterov momentum needs a few rounds to warm up.
  ['agreement.serverOptimiser=none', outage, hurried],
  ['lookupTables=[{name: w, start: 0, end: 8}]', training],
  ['synchrony.policy=quorum', waiting],
  ['synchrony.late=1', waiting, ['n=7']],
  ['synchrony.deadlineMs=4000', outage, hurried],
  ['synchrony.missLimit=1', outage, [...hurried, 'agreement.commitReveal=false']],
  ['synchrony.waitForSlow=false', waiting],
  // test/recovery/run-end.test.ts restarts members under it.
  ['synchrony.timetable=true', (set) => swarmTimes(swarmWith(set)), learn],
  ['synchrony.roundLimitMs=5000', roundLimits],
  ['synchrony.minMbitPerSecond=10', roundLimits],
  ['membership.policy=listed', training, ['membership.peers=[M1, M2, M5]']],
  ['membership.peers=[M1, M2, M5]', training, listed],
  ['membership.waitForAbsentMs=1000', absence, listed],
  ['membership.names={M1: Geneva}', training],
  ['membership.roles={server: [M1]}', training, ['agreement.protocol=ps-average']],
  ['membership.evaluators=[M1]', training, ['n=5']],
  ['membership.sizes={M0: 9000, M1: 1, M2: 1, M3: 1}', training],
  ['evaluation.everySteps=2', training],
  ['saveEverySteps=1', training],
  ['limits.window=9', waiting],
  ['limits.inlineBytes=0', training],
  ['limits.readyTimeoutMs=5000', (set) => startTimeoutMs(swarmWith(set).settings, 4)],
  ['limits.lingerMs=8000', outage, hurried],
]

/** medoid writes these itself, to name a stored file, an earlier run, a study or a model that is signed later. Their own tests follow them. */
const bookkeeping =
  /^(?:edition$|continues\.|studyRun\.|modelFile\.(?:sha256|facts)$|scriptModel\.(?:(?:facts|afterStatistics|wishedTables)$|exact\.))/

const pathOf = (change: string) => change.slice(0, change.indexOf('='))

const observed = new Map<Observer, Map<string, unknown>>()

/** Many trials share their base. */
async function observeOnce(observe: Observer, set: readonly string[]): Promise<unknown> {
  const results = observed.get(observe) ?? new Map<string, unknown>()
  observed.set(observe, results)
  if (!results.has(set.join())) results.set(set.join(), await observe(set))
  return results.get(set.join())
}

for (const [change, observe, base = []] of trials)
  test(`${change} has an effect`, async () => {
    assert.equal(whyNoEffect(pathOf(change), swarmWith([...base, change])), undefined)
    assert.notDeepEqual(await observe([...base, change]), await observeOnce(observe, base))
  })

const neverEffective = paths.filter((path) => whyNoEffect(path, swarmWith([]))?.isFinal)

test('every setting that can have an effect has a trial', () => {
  const tried = trials.map(([change]) => pathOf(change))
  const untried = paths.filter((path) => !tried.includes(path) && !neverEffective.includes(path))
  assert.deepEqual(
    untried.filter((path) => !bookkeeping.test(path)),
    [],
  )
})

/** Values other than the defaults. */
const changeOf = (path: string) => `${path}=${JSON.stringify([fates[path]].flat()[0]?.value)}`

const waitLimits = ['synchrony.roundLimitMs=1000', 'synchrony.minMbitPerSecond=10']

/** Settings, and changes that the table calls idle under them. */
const idleCases: readonly (readonly [base: readonly string[], changes: readonly string[]])[] = [
  [
    ['training.scriptMomentum=0'],
    [
      ...neverEffective.map(changeOf),
      ...['profile', 'halvings', 'rounds', 'modelRounds'].map((name) => changeOf(`agreement.${name}`)),
      ...['training.momentum=0.5', 'limits.window=7', 'membership.peers=[M5]'],
    ],
  ],
  [
    ['f=0'],
    ['agreement.commitReveal=true', 'synchrony.waitForSlow=true', 'lookupTables=none', ...waitLimits],
  ],
  [
    learn,
    [
      'agreement.halvings=3',
      'agreement.serverOptimiser=auto',
      'agreement.commitReveal=auto',
      'synchrony.minMbitPerSecond=10',
    ],
  ],
  [
    [...learn, 'synchrony.policy=reliable'],
    ['synchrony.late=1', 'synchrony.missLimit=9', ...waitLimits],
  ],
  [['agreement.protocol=gossip-average'], ['agreement.rule=median', 'agreement.modelRule=median']],
]

for (const [base, changes] of idleCases)
  test(`with ${base.join(' and ')}, the idle settings change nothing`, async () => {
    const swarm = swarmWith([...base, ...changes])
    assert.deepEqual(
      changes.filter((change) => whyNoEffect(pathOf(change), swarm) === undefined),
      [],
    )
    for (const observe of [training, environment, mechanism, refusal, waiting])
      assert.deepEqual(await observe([...base, ...changes]), await observeOnce(observe, base))
  })
