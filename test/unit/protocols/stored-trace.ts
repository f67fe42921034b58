import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { withoutDigests } from './protocol-swarm.ts'

/** Compares `trace` with the file `name` in test/fixtures/traces. With `WRITE_TRACES=1`, it first writes a missing file. */
export function assertStoredTrace(name: string, trace: readonly string[]): void {
  const lines = withoutDigests(trace)
  const file = new URL(`../../fixtures/traces/${name}.txt`, import.meta.url)
  if (process.env.WRITE_TRACES === '1' && !existsSync(file)) writeFileSync(file, `${lines.join('\n')}\n`)
  assert.ok(
    existsSync(file),
    `test/fixtures/traces/${name}.txt is missing. Run this test with WRITE_TRACES=1 to write it, and check that it shows the messages that you intend.`,
  )
  assert.deepEqual(lines, readFileSync(file, 'utf8').trimEnd().split('\n'))
}
