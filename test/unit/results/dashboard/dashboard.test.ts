/** The metrics for Prometheus, and the dashboard for Grafana that uses them. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { figuresOf, formatCsv } from '../../../../src/results/dashboard/figures.ts'
import { formatMetrics } from '../../../../src/results/dashboard/metrics.ts'
import { sampleSwarm } from './sample-swarm.ts'

test('every metric in deploy/grafana.json is exported', async () => {
  const dashboard = await readFile(new URL('../../../../deploy/grafana.json', import.meta.url), 'utf8')
  const asked = new Set(dashboard.match(/\bmedoid_\w+/g))
  const { text } = await formatMetrics(sampleSwarm(40))
  const exported = new Set(Array.from(text.matchAll(/^# TYPE (\w+)/gm), ([, name]) => name))
  assert.ok(asked.size >= 8)
  assert.deepEqual(
    [...asked].filter((name) => !exported.has(name)),
    [],
  )
})

test("a script's own metrics are exported, and their names stay text", async () => {
  const evaluation = { step: 1, accuracy: null, loss: null, samples: 3, metrics: { dice: 0.8, '=A1"': 2 } }
  const { text } = await formatMetrics(sampleSwarm(1, { evaluation }))
  assert.match(text, /^medoid_model_metric\{.*metric="dice"\} 0\.8$/m)
  assert.match(text, /metric="=A1\\""\} 2$/m)
  assert.doesNotMatch(text, /^medoid_loss\{/m)
  const csv = formatCsv([{ curve: 'peer', step: 1, timeMs: 0, figures: figuresOf(evaluation) }])
  assert.equal(csv.split('\n')[0], `curve,step,time,"'=A1""",dice`)
})

// The rules of `promtool check metrics` that a name can break.
test('names of counters end in _total, no other names do, and units are not abbreviated', async () => {
  const { text } = await formatMetrics(sampleSwarm(40))
  const types = Array.from(text.matchAll(/^# TYPE (\w+) (\w+)/gm), ([, name = '', type]) => ({ name, type }))
  assert.ok(types.length >= 10)
  for (const { name, type } of types) {
    assert.equal(type === 'counter', name.endsWith('_total'), name)
    assert.doesNotMatch(name, /_(?:ms|sec|mb|kb|count|sum|bucket|info)(?:_|$)/, name)
    assert.match(text, new RegExp(`^# HELP ${name} \\S`, 'm'))
  }
})

test("a script's figures of training are never shown as those of a test", async () => {
  const figures = { accuracy: 0.9, loss: 1, metrics: { dice: 0.8 } }
  const evaluation = { step: 1, ...figures, samples: 0, fromScript: 'training' } as const
  assert.deepEqual(figuresOf(evaluation), {
    'accuracy in training': 0.9,
    'loss in training': 1,
    'dice in training': 0.8,
  })
  const { text } = await formatMetrics(sampleSwarm(1, { evaluation }))
  assert.doesNotMatch(text, /^medoid_(?:loss|accuracy_ratio|model_metric)\{/m)
  assert.match(text, /^medoid_training_metric\{.*metric="loss"\} 1$/m)
})

test('a script that never evaluates has its figures under both names', async () => {
  const evaluation = {
    step: 1,
    accuracy: null,
    loss: 1,
    samples: 0,
    fromScript: 'training',
    neverEvaluates: true,
  } as const
  assert.deepEqual(figuresOf(evaluation), { loss: 1, 'loss in training': 1 })
  const { text } = await formatMetrics(sampleSwarm(1, { evaluation }))
  assert.match(text, /^medoid_loss\{.*\} 1$/m)
  assert.match(text, /^medoid_training_metric\{.*metric="loss"\} 1$/m)
})

test("the label of a curve, which has a study's values, becomes no formula", () => {
  const csv = formatCsv([{ curve: 'config.net=a;=A1', step: 1, timeMs: 0, figures: {} }])
  assert.match(csv, /^config\.net=a;'=A1,1,/m)
})
