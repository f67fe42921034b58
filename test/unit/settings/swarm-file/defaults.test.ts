/** A handwritten file, a program and a scenario get the defaults of `medoid init`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { defineScenario, type ScenarioInput } from '../../../../src/lab/scenarios/scenario.ts'
import { newSwarm, withFlagDefaults } from '../../../../src/settings/init/new-swarm.ts'
import {
  assessSwarm,
  resolveSwarm,
  resolveUncheckedSwarm,
  withScriptDefaults,
} from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmDescription,
  formatSwarmFile,
  parseSwarmDescription,
  parseSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'

const learn = 'n: 5\nf: 1\nagreement: { protocol: learn, rule: mda }'
const ofInit = (flags: Parameters<typeof withFlagDefaults>[1]) =>
  newSwarm(withFlagDefaults([], flags)).settings

test('a short file has the settings of init, and so has a program', () => {
  assert.deepEqual(parseSwarmFile('n: 4').settings, ofInit({}))
  assert.deepEqual(resolveSwarm({}).settings, ofInit({}))
  assert.deepEqual(parseSwarmFile(learn).settings, ofInit({ learn: 'mda' }))
  assert.equal(parseSwarmFile('n: 4').plan.rule.text, 'lenient>clamp')
  assert.equal(assessSwarm(parseSwarmFile(learn)).standing, 'proven')
})

test('with a script, a file that does not mention one has the settings of init --script', () => {
  assert.deepEqual(withScriptDefaults(parseSwarmFile('n: 4')).settings, ofInit({ script: true }))
  const { settings } = withScriptDefaults(parseSwarmFile(learn))
  assert.deepEqual(settings, ofInit({ learn: 'mda', script: true }))
  assert.deepEqual([settings.training.scriptMomentum, settings.agreement.measuringRound], [0, true])
})

test('every rule that LEARN gets unasked stays between honest values, and MDA does unless a theorem forbids it', () => {
  const ruleOf = (agreement: object, f = 1) =>
    resolveSwarm({ n: 7, f, agreement: { protocol: 'learn', ...agreement } }).plan.rule
  for (const profile of ['practical', 'garfield', 'proven', 'single'])
    assert.ok(ruleOf({ profile }).isInHonestRange, profile)
  for (const rule of ['mda', 'nnm>mda', 'normalise>nnm>mda', 'mda>clamp'])
    assert.equal(ruleOf({ rule }).text, 'normalise>nnm>mda>clamp')
  assert.equal(ruleOf({ rule: 'mda', profile: 'garfield' }).text, 'mda>clamp')
  assert.equal(ruleOf({ rule: 'mda', profile: 'proven' }).text, 'mda')
  assert.equal(ruleOf({ rule: 'mda' }, 0).text, 'mda')
  for (const rule of ['krum', 'arc>mda']) assert.equal(ruleOf({ rule }).text, rule)
})

test('a setting that only LEARN has selects it', () => {
  for (const file of ['agreement: { profile: single }', 'synchrony: { policy: reliable }'])
    assert.equal(parseSwarmFile(file).settings.agreement.protocol, 'learn')
})

test('signed settings get no default', () => {
  const signed = formatSwarmDescription(resolveUncheckedSwarm({ n: 6 }).settings)
  const { settings } = parseSwarmDescription(signed)
  assert.equal(formatSwarmDescription(settings), signed)
  assert.deepEqual([settings.agreement.rule, settings.training.softMask], ['arc>caf', undefined])
})

test("defaults: plain adds nothing but a script's momentum of 0, and is not signed", () => {
  const plain = parseSwarmFile(`${learn}\ndefaults: plain`)
  const written = { edition: 3, n: 5, f: 1, agreement: { protocol: 'learn', rule: 'mda' } }
  assert.deepEqual(plain.settings, resolveUncheckedSwarm(written).settings)
  assert.deepEqual(withScriptDefaults(plain).filled?.chosen, { 'training.scriptMomentum': 0 })
  assert.throws(() => parseSwarmFile('defaults: none'), /SWARM_BAD_VALUE: defaults .* safe or plain/)
})

test('a file with all settings describes the same swarm, whether it has the defaults or not', () => {
  for (const text of ['n: 4', learn, `${learn}\ndefaults: plain`, 'privacy: { epsilon: 3 }']) {
    const { settings } = parseSwarmFile(text)
    const whole = formatSwarmFile(settings)
    assert.deepEqual(parseSwarmFile(whole).settings, settings)
    assert.equal(whole.includes('\ndefaults: plain'), text.includes('plain'))
  }
})

test('no default hides a mistake', () => {
  for (const text of ['agreement: 5', 'training: [1]', 'synchrony: { late: many }', '[1]'])
    assert.throws(() => parseSwarmFile(text), { code: 'SWARM_BAD_VALUE' }, text)
})

const armsOf = (fields: Omit<ScenarioInput, 'name'>) =>
  defineScenario({ name: 'a', n: 5, f: 1, ...fields }).arms

test('a scenario gets the defences and the training of a swarm, unless it is plain', () => {
  const [safe, plain] = armsOf({ agreement: { rule: 'mda' }, defaults: ['safe', 'plain'] })
  const { agreement, training } = ofInit({ learn: 'mda' })
  const { scriptMomentum: _, ...builtIn } = training
  assert.deepEqual([safe?.settings.agreement, safe?.settings.training], [agreement, builtIn])
  assert.deepEqual([plain?.settings.agreement.rule, plain?.settings.training.softMask], ['mda', undefined])
  assert.notEqual(safe?.label, plain?.label)
})

test('a label names only what the scenario varies, and not the defaults that follow', () => {
  assert.deepEqual(
    armsOf({ f: [0, 1] }).map(({ label }) => label),
    ['f=0', 'f=1'],
  )
})

test('a setting outside its section gets its path', () => {
  assert.throws(
    () => parseSwarmFile('n: 5\nprotocol: learn'),
    /Move it to its section: agreement\.protocol\.$/,
  )
})
