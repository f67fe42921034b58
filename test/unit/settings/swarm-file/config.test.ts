import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptFacts } from '../../../../src/daemon/learner/script-facts.ts'
import { scriptEnvironment } from '../../../../src/model/trainer/script-environment.ts'
import { applyAssignments } from '../../../../src/settings/init/assignments.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { formatShortSwarmFile } from '../../../../src/settings/swarm-file/short-swarm-file.ts'
import {
  formatSwarmDescription,
  formatSwarmFile,
  parseSwarmDescription,
  parseSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'

test('values keep their type from --set through both kinds of file and the signature to the script', () => {
  const config = {
    lr: 0.001,
    tiny: 1e-9,
    layers: 2,
    on: true,
    code: '007',
    widths: [64, 32],
    mixed: ['007', 'a, b', true, 0.5],
    none: [],
    constructor: 'no',
    text: '$(id) #ü, {😀}: "',
  }
  const { settings } = newSwarm([
    ...Object.entries(config).map(([key, value]) => `config.${key}=${JSON.stringify(value)}`),
    'config.lr=1e-3',
  ])
  for (const file of [formatSwarmFile(settings), formatShortSwarmFile({ config: settings.config }, true)]) {
    const signed = parseSwarmDescription(formatSwarmDescription(parseSwarmFile(file).settings))
    const run = { ...scriptFacts(signed, { member: 1, name: 'a', dataset: undefined }, 'alone'), state: '.' }
    const { MEDOID_CONFIG = '' } = scriptEnvironment('socket', { run })
    assert.match(MEDOID_CONFIG, /^[ -~]+$/)
    assert.deepEqual(JSON.parse(MEDOID_CONFIG), config)
  }
})

test("a site's own environment cannot stand in for the signed values", () => {
  assert.equal(
    scriptEnvironment('socket', { environment: { MEDOID_CONFIG: '{"lr":9}' } }).MEDOID_CONFIG,
    undefined,
  )
})

test('anything but a small, flat mapping is refused, and nothing is dropped or rounded', () => {
  for (const value of [
    '.nan',
    '.inf',
    '',
    '[[1]]',
    '[{b: 1}]',
    '[1, null]',
    '[.nan]',
    `[${Array(750).fill(1)}]`,
    `[${'ü'.repeat(250)}]`,
    '{b: 1}',
    '"a\\nb"',
    '"\\0"',
    '12345678901234567890',
    'x'.repeat(257),
  ])
    assert.throws(
      () => newSwarm([`config.a=${value}`]),
      { code: 'SWARM_BAD_VALUE', message: /config\.a/ },
      value,
    )
  const many = JSON.stringify(Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`k${i}`, i])))
  for (const config of ['{"__proto__": 1}', '{"a.b": 1}', '{"": 1}', '[]', 'null', '3', many])
    for (const parse of [parseSwarmFile, parseSwarmDescription])
      assert.throws(() => parse(`{"config": ${config}}`), { code: 'SWARM_BAD_VALUE' }, config)
  assert.throws(() => newSwarm(['config.__proto__.a=1']), { code: 'SWARM_BAD_VALUE' })
  assert.throws(() => newSwarm(['config.a={']), { code: 'COMMAND_BAD_OPTION' })
})

test('--set overrides one key of a file, and keeps the others', () => {
  const override = (written: object) => applyAssignments(['config.lr=0.5'], written)
  assert.deepEqual(parseSwarmFile('config: {lr: 0.1, net: a}', override).settings.config, {
    lr: 0.5,
    net: 'a',
  })
})
