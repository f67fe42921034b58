import assert from 'node:assert/strict'
import { test } from 'node:test'
import { releases } from '../releases.ts'
import { corrections, unexcused } from './exceptions.ts'
import { columnsOf, differences, linesOf, metricsOf, shapeOf } from './facts.ts'
import { probesOf, readRecording } from './recordings.ts'

const compare = (before: unknown, after: unknown) => differences(shapeOf(before), shapeOf(after), 'x')

test('new fields, items and measured values pass', () => {
  assert.deepEqual(compare({ pid: 1, faults: [] }, { pid: 2, faults: [{ code: 'A' }], name: 'new' }), [])
  assert.deepEqual(differences(columnsOf('a,b\n'), columnsOf('a,b,c\n'), 'x'), [])
})

test('a lost field, another type and another phase fail', () => {
  const before = { phase: 'done', faults: [], members: [{ peer: 'a', size: 1 }] }
  assert.deepEqual(compare(before, { phase: 'over', faults: {}, members: [{ size: 1 }, { size: null }] }), [
    'x > phase: was "done", is "over"',
    'x > faults > each: is gone',
    'x > members > each > peer: is gone',
    'x > members > each > size: was "number", is "null or number"',
  ])
})

test('a moved column, and a metric that is declared without a value, fail', () => {
  assert.deepEqual(differences(columnsOf('a,b'), columnsOf('a,c,b'), 'x'), ['x > b: was 2, is 3'])
  const declared = '# TYPE loss gauge\n'
  assert.deepEqual(differences(metricsOf(`${declared}loss{peer="a"} 1\n`), metricsOf(declared), 'x'), [
    'x > loss: lacks peer=a',
  ])
})

test('a printed line may get other numbers and further clauses, but no other shape', () => {
  const changedTo = (line: string) =>
    differences(linesOf('done    8 steps, 3 s', ['done']), linesOf(line, ['done']), 'x')
  assert.deepEqual(changedTo('done    7 steps, 0.5 s, and news'), [])
  assert.deepEqual(changedTo('done    7 of 8 steps, 3 s'), [
    'x > done > 1: was "done    N steps", is "done    N of N steps"',
  ])
  assert.deepEqual(changedTo('done    8 steps, news, 3 s'), ['x > done > 2: was "N s", is "news"'])
  assert.deepEqual(changedTo('ended   8 steps, 3 s'), ['x > done: is gone'])
})

test('a correction excuses its own lines in its own release, and fails if it matches nothing', () => {
  const list = [{ release: 'one', probe: 'p', reason: '', differences: ['a: is gone'] }]
  assert.deepEqual(unexcused('one', 'p', ['p > a: is gone', 'p > b: is gone'], list), ['p > b: is gone'])
  assert.deepEqual(unexcused('two', 'p', ['p > a: is gone'], list), ['p > a: is gone'])
  assert.deepEqual(unexcused('one', 'p', [], list), ['a correction matches nothing: p > a: is gone'])
})

test('probes, recordings and corrections belong together, and recordings hold no path or id', () => {
  for (const release of releases) {
    const recording = readRecording(release)
    assert.deepEqual(
      Object.keys(recording),
      probesOf(release).map(([name]) => name),
    )
    assert.doesNotMatch(JSON.stringify(recording), /medoid-replay-|12D3KooW|\/ip4\/|"\//)
  }
  for (const { release, probe } of corrections) assert.ok(probe in readRecording(release), probe)
})
