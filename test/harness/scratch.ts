import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import type { TestContext } from 'node:test'
import { ScratchFiles } from '../../src/daemon/state/scratch-files.ts'

/** Scratch files that are freed when the test ends. */
export function scratchFor(t: TestContext): ScratchFiles {
  const scratch = new ScratchFiles(tmpdir(), assert.ifError)
  t.after(() => scratch.close())
  return scratch
}
