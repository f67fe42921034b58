/** The cases of test/fixtures/project-copies.json that need no package manager but npm. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { copiersOf, copyCases, playCase } from './copy-cases.ts'

/** Root reads everything, so it repeats the test in a process without that right. */
async function repeatWithoutRights(name: string): Promise<void> {
  const rights = ['--bounding-set=-dac_override,-dac_read_search', '--inh-caps=-all']
  const node = [
    process.execPath,
    '--test-reporter=tap',
    `--test-name-pattern=^${name}$`,
    import.meta.filename,
  ]
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, HAS_NO_RIGHTS: '1' }
  const { stdout } = await promisify(execFile)('setpriv', [...rights, ...node], { env })
  assert.match(stdout, /^# pass 1$/m)
}

for (const one of copyCases.filter(({ needsTools }) => !needsTools))
  for (const copier of copiersOf(one)) {
    const name = `${one.name}: ${copier}`
    const readsAll = one.unreadable && process.getuid?.() === 0 && !process.env.HAS_NO_RIGHTS
    test(name, (t) => (readsAll ? repeatWithoutRights(name) : playCase(t, one, copier)))
  }
