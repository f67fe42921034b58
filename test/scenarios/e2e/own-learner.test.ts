import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const example = fileURLToPath(new URL('../../../examples/own-learner.ts', import.meta.url))

test('four peers of one program train their own learner, and end with nearly the same model', () => {
  const lines = execFileSync(process.execPath, [example], { encoding: 'utf8' }).trim().split('\n')
  assert.equal(lines.length, 4)
  for (const line of lines) {
    const [, a, b] = /^y = (\S+) x \+ (\S+)$/.exec(line) ?? []
    // The measurements come from y = 3 x - 1, with errors up to 0.15.
    assert.ok(Math.abs(Number(a) - 3) < 0.2 && Math.abs(Number(b) + 1) < 0.2, line)
  }
})
