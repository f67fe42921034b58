import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newIdentity } from '../../../src/peer/identity.ts'
import { settingRows } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { acceptRun, type SitePast } from '../../../src/study/acceptance.ts'
import type { StudyRequest } from '../../../src/study/history.ts'
import { settingsOfRun } from '../../../src/study/run-settings.ts'
import { parseStudyFile, type Study } from '../../../src/study/study-file.ts'
import { valueAt } from '../../../src/util/settings-table.ts'
import { acceptedStudy, keys, signedDescription } from './accepted-study.ts'

const study = acceptedStudy('study.runs=2', 'study.until=2030-06-30', 'study.leaveOneOut.f=0')
const past: SitePast = { runs: [], now: Date.parse('2030-06-30T23:59:59Z') }
const stranger = (await newIdentity()).peer
const plain: StudyRequest = { set: {} }
const fold: StudyRequest = { set: {}, leftOut: keys.Bern.peer }

/** Offers run 5 with an innocent request, and with signed settings that differ from it by `forged`. */
function offerSigned(forged: string[], request = plain, of: Study = study) {
  const run = { number: 5, request }
  const description = signedDescription(settingsOfRun(of, run), ...forged)
  return acceptRun(of, { ...run, document: { description, founder: keys.Bern.peer } }, past)
}

const naming = (setting: string) => (error: Error) =>
  error.message.startsWith(`STUDY_OUTSIDE: ${setting} is `)

test('a site accepts the values of the study, up to the ends of a range', () => {
  for (const lr of [0.001, 0.1]) {
    const { settings } = offerSigned([], { set: { 'config.lr': lr, 'config.net': 'large' } })
    assert.deepEqual(settings.config, { lr, net: 'large', epochs: 1 })
    assert.deepEqual(settings.studyRun, { study: study.id, number: 5 })
  }
  assert.equal(
    offerSigned(['weights=model.safetensors', `modelFile.facts=${'b'.repeat(64)}`], { set: {}, from: 4 })
      .settings.f,
    1,
  )
  const { f, membership } = offerSigned([], fold).settings
  assert.deepEqual([f, membership.evaluators], [0, [keys.Bern.peer]])
})

test('a site accepts that the founder of a Flower app signs no server optimiser, unless the study names one', () => {
  const forged = ['agreement.serverOptimiser=none']
  assert.equal(offerSigned([]).plan.serverOptimiser?.kind, 'nesterov')
  assert.doesNotThrow(() => offerSigned(forged))
  const named = acceptedStudy('agreement.serverOptimiser=nesterov')
  assert.throws(() => offerSigned(forged, plain, named), naming('agreement.serverOptimiser'))
})

const requests: [string, StudyRequest][] = [
  ['config.lr', { set: { 'config.lr': 0.1000001 } }],
  ['config.lr', { set: { 'config.lr': 0 } }],
  ['config.lr', { set: { 'config.lr': '0.01' } }],
  ['config.net', { set: { 'config.net': 'small; touch marker' } }],
  ['config.net', { set: { 'config.net': '$(touch marker)' } }],
  ['config.epochs', { set: { 'config.epochs': 2 } }],
  ['constructor', { set: { constructor: 1 } }],
  ['agreement.rule', { set: { 'agreement.rule': 'average' } }],
  ['f', { set: { f: 0 } }],
  ['--from', { set: {}, from: 5 }],
  ['--from', { ...fold, from: 1 }],
  ['membership.evaluators', { set: {}, leftOut: stranger }],
]
test('a request outside the study is refused by the name of its setting', () => {
  for (const [setting, request] of requests)
    assert.throws(
      () => acceptRun(study, { number: 5, request }, past),
      naming(setting),
      JSON.stringify(request),
    )
  assert.throws(
    () => acceptRun(acceptedStudy(), { number: 1, request: fold }, past),
    naming('--leave-one-out'),
  )
})

for (const [setting, value] of Object.entries({
  'config.lr': 0.05,
  'config.net': '"`touch marker`"',
  'config.extra': 1,
  config: null,
  'agreement.rule': 'average',
  'agreement.protocol': 'learn',
  'agreement.commitReveal': false,
  'agreement.serverOptimiser': 'adam',
  f: 0,
  n: 3,
  edition: 1,
  'membership.policy': 'open',
  'membership.peers': `[${keys.Geneva.peer}, ${keys.Lugano.peer}, ${stranger}]`,
  'membership.evaluators': `[${keys.Geneva.peer}]`,
  'membership.sizes': `{${keys.Bern.peer}: 1000000}`,
  'studyRun.number': 4,
  'studyRun.study': 'b'.repeat(64),
  studyRun: null,
  'modelFile.facts': 'b'.repeat(64),
  model: 'graph.onnx',
  weights: 'model.safetensors',
  continues: `{swarm: ${'b'.repeat(64)}, run: ${'b'.repeat(32)}, step: 1, members: []}`,
}))
  test(`signed settings with another ${setting} than the request are refused`, () => {
    assert.throws(() => offerSigned([`${setting}=${value}`]), naming(setting))
  })

test("no number can be changed in the signed settings, apart from the size of the founder's model", () => {
  const settings = settingsOfRun(study, { number: 5, request: plain })
  const accepted = settingRows().flatMap(({ path }) => {
    const value = valueAt(settings, path.split('.'))
    if (typeof value !== 'number') return []
    const isAccepted = (other: number) => {
      try {
        return other !== value && offerSigned([`${path}=${other}`]) !== undefined
      } catch {
        return false
      }
    }
    return [value + 1, value - 1, value / 2, 0.5].some(isAccepted) ? path : []
  })
  assert.deepEqual(accepted, ['modelFile.bytes', 'modelFile.parameters'])
})

test('privacy can be neither turned off nor weakened', () => {
  const privateStudy = acceptedStudy('privacy.epsilon=1')
  assert.equal(offerSigned([], plain, privateStudy).settings.privacy?.epsilon, 1)
  assert.throws(() => offerSigned(['privacy=null'], plain, privateStudy), naming('privacy'))
  assert.throws(() => offerSigned(['privacy.epsilon=8'], plain, privateStudy), naming('privacy.epsilon'))
})

test('the founder can send no first model in a fold, and change nothing that the file pins', () => {
  assert.throws(() => offerSigned(['modelFile.bytes=8'], fold), naming('modelFile.bytes'))
  assert.throws(
    () => offerSigned([], plain, acceptedStudy(`firstModel=${'c'.repeat(64)}`)),
    naming('firstModel'),
  )
  const tables = ['lookupTables=[{name: all, start: 0, end: 2}]']
  offerSigned(tables)
  assert.throws(() => offerSigned(tables, plain, acceptedStudy('lookupTables=none')), naming('lookupTables'))
})

test("another member cannot sign a run in the founder's place", () => {
  const run = { number: 1, request: plain }
  const document = { description: signedDescription(settingsOfRun(study, run)), founder: keys.Geneva.peer }
  assert.throws(() => acceptRun(study, { ...run, document }, past), naming('the founder'))
})

test('a replayed, surplus or late run is refused, and only runs with a roster count', () => {
  const offer = (number: number, runs: SitePast['runs'], now = past.now) =>
    acceptRun(study, { number, request: plain }, { runs, now })
  const runs: SitePast['runs'] = [
    { number: 2, state: 'finished', hasRoster: true },
    { number: 3, state: 'cancelled' },
  ]
  offer(4, runs)
  for (const number of [1, 2, 3]) assert.throws(() => offer(number, runs), naming('studyRun.number'))
  assert.throws(
    () => offer(5, [...runs, { number: 4, state: 'failed', hasRoster: true }]),
    /is 3, .* 2 \(study\.runs\)/,
  )
  assert.throws(() => offer(4, runs, past.now + 1000), /2030-06-30 \(study\.until\)/)
})

test("comments and line ends do not change a study's id, and every term does", () => {
  assert.equal(parseStudyFile(`\uFEFF# ours\n${study.text}`.replaceAll('\n', '\r\n')).id, study.id)
  assert.notEqual(acceptedStudy('study.hoursPerRun=47').id, acceptedStudy().id)
})

test('a study file that leaves too much open is refused', () => {
  for (const [change, message] of Object.entries({
    'study=null': /study is null.*medoid init --study/,
    'study.run=3': /no setting study\.run\b/,
    'study.until=30.6.2027': /study\.until .* a date such as/,
    'study.vary={seed: {min: 2, max: 1}}': /study\.vary\.seed .* a range such as/,
    'study.vary={config.net: any}': /study\.vary\.config\.net .* a list of values/,
    'study.vary={config.rate: [1]}': /config\.rate.* default under config/,
    'study.vary={membership.policy: [open]}': /under study\.vary is membership\.policy/,
    'study.vary={privacy.epsilon: [1]}': /no privacy section/,
    'membership.policy=open': /membership\.policy .* listed/,
    'n=3': /n is 3.* 4/,
    'n=5': /n is 5 .* add the missing ids to membership\.peers\.$/,
  }))
    assert.throws(() => acceptedStudy(change), message)
})

test('a study can vary the server optimiser among the values that its file lists', () => {
  const path = 'agreement.serverOptimiser'
  const varying = acceptedStudy(`study.vary={${path}: [none, "adam:rate=0.1,beta1=0.5", "adam:rate=0"]}`)
  const optimiserOf = (value: string) =>
    offerSigned([], { set: { [path]: value } }, varying).plan.serverOptimiser
  assert.equal(optimiserOf('none'), undefined)
  assert.equal(
    optimiserOf('adam:rate=0.1,beta1=0.5')?.text,
    'adam:rate=0.1,beta1=0.5,beta2=0.99,epsilon=0.001',
  )
  assert.throws(() => optimiserOf('adam'), naming(path))
  assert.throws(() => optimiserOf('adam:rate=0'), /AGREEMENT_BAD_OPTIMISER/)
})
