/** A fixed deadline turns off the waiting that users get, and a short one lets a busy machine decide a test. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

/** The files that may set a time limit, and why. */
const reasons: Readonly<Record<string, string>> = {
  'before-joining.test.ts': 'the doctor compares a round with the deadline',
  'large-learn.test.ts': 'it compares the bits of LEARN with the simulator, so no vector may be late',
  'learn-limit.test.ts': 'the limit on a round is its subject',
  'own-adversary.test.ts': 'it counts missed exchanges under LEARN without waitForSlow',
  'page-answers.test.ts': 'a pause must show long before the limit of its round',
  'private/learn-messages.test.ts': 'it checks what LEARN sends under a round limit',
  'protocols.test.ts': 'it counts the bytes of protocols that have no waitForSlow',
  'script-model.test.ts': 'it compares exact values under LEARN and with f = 0, without waitForSlow',
  'swarm.test.ts': 'a wait for the killed member must outlast the test',
  'trainer.test.ts': 'a restarted script must miss no step under LEARN without waitForSlow',
  'waiting.test.ts': 'a script overruns the limit on a round',
}

const setsLimit = /\b(?:deadlineMs|roundLimitMs|readyTimeoutMs)(?:=|: *)[\d$]|--round-limit/

test('only the listed end-to-end tests set a time limit', () => {
  const files = globSync('**/*.ts', { cwd: import.meta.dirname }).filter((file) => {
    const path = join(import.meta.dirname, file)
    return path !== import.meta.filename && setsLimit.test(readFileSync(path, 'utf8'))
  })
  assert.deepEqual(
    files.sort(),
    Object.keys(reasons).sort(),
    'Use the settings of init, move the test to virtual time (test/virtual), or correct the list of reasons.',
  )
})
