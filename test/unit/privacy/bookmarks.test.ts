import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmod, mkdtemp, rmdir } from 'node:fs/promises'
import { test } from 'node:test'

/** Looks for a bookmark as an account that seems to have the id `uid`. Root first gives up its right to read anything. */
function lookAs(uid: number, env: NodeJS.ProcessEnv): string {
  const program = `
    const { findBookmark } = await import('${import.meta.resolve('../../../src/privacy/bookmarks.ts')}')
    if (process.getuid() === 0) process.setuid(65534)
    process.getuid = () => ${uid}
    process.stdout.write(await findBookmark('/records').then(String, ({ code }) => code))`
  return execFileSync(process.execPath, ['--input-type=module', '-e', program], { env, encoding: 'utf8' })
}

test("another account's closed home holds no ledgers, but any other closed folder may", async (t) => {
  // TMPDIR may be closed to other accounts, which then cannot tell who owns the home.
  const home = await mkdtemp('/tmp/medoid-home-')
  t.after(() => rmdir(home))
  await chmod(home, 0)
  const owner = process.getuid?.() ?? 0
  assert.equal(lookAs(owner + 1, { HOME: home }), 'undefined')
  assert.equal(lookAs(owner, { HOME: home }), 'PRIVACY_LEDGER_FAILED')
  assert.equal(lookAs(owner + 1, { HOME: home, MEDOID_LEDGERS: home }), 'PRIVACY_LEDGER_FAILED')
})
