import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseYaml } from '../../../src/util/settings-yaml.ts'

test('a repeated key is refused with its place, at any depth', () => {
  assert.throws(() => parseYaml('n: 1\nf: 0\nn: 2'), /must be unique at line 3, column 1$/)
  assert.throws(() => parseYaml('arms:\n  - { n: 1, "n": 2 }'), /must be unique at line 2, column 13$/)
  assert.deepEqual(parseYaml('a: { n: 1 }\rb: { n: 2 }'), { a: { n: 1 }, b: { n: 2 } })
})

test('aliases and a file beyond the limit are refused', () => {
  assert.throws(() => parseYaml('a: &x [1]\nb: *x'), /alias/i)
  assert.throws(() => parseYaml(`a: [${'1,'.repeat(2 ** 20)}]`), /characters, and the limit is 2097152/)
})
