import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const example = fileURLToPath(new URL('../../../examples/own-model.ts', import.meta.url))

test('three peers learn from tables of their own, although a fourth one attacks', () => {
  const lines = execFileSync(process.execPath, [example], { encoding: 'utf8' }).trim().split('\n')
  assert.equal(lines.length, 3)
  for (const line of lines) assert.ok(Number(/: (\d+) %/.exec(line)?.[1]) >= 80, line)
})
