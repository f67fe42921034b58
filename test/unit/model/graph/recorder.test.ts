/** Unused parts of a graph are removed. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Builder } from '../../../../src/model/graph/builder.ts'

test('unused operations and optional outputs are removed, but no output of a Split', () => {
  const b = new Builder()
  const x = b.input('x', 'float32', [4])
  const [, rest = x] = b.split(x, [1, 3], 0)
  const [kept = x] = b.record('Dropout', [rest], {}, 2)
  b.exp(x)
  const { nodes } = b.toGraph(new Map([['kept', kept]]))
  const hasNames = nodes.map(({ operation, outputs }) => [operation, outputs.map((name) => name !== '')])
  assert.deepEqual(hasNames, [
    ['Split', [true, true]],
    ['Dropout', [true, false]],
  ])
})
