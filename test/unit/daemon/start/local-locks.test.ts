import assert from 'node:assert/strict'
import { mkdtempDisposableSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { localLocksWarning } from '../../../../src/daemon/start/local-locks.ts'

test('the innermost mount decides whether other machines see a lock', () => {
  using folder = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'my home'))
  const point = folder.path.replaceAll(' ', '\\040')
  const warning = (...mounts: string[]) =>
    localLocksWarning(folder.path, mounts.map((mount) => `server:/ ${mount} 0 0\n`).join(''))
  for (const option of ['nolock', 'local_lock=posix', 'nobrl', 'localflock'])
    assert.match(
      `${warning(`${point} autofs rw`, `${point} nfs rw,${option},hard`, '/ ext4 rw')}`,
      new RegExp(`mounted with ${option},`),
    )
  assert.match(`${warning('/ nfs nolock')}`, /nolock/)
  assert.equal(warning('/ nfs nolock', `${point} nfs4 local_lock=none`), undefined)
  assert.equal(warning(`${point.slice(0, -1)} nfs nolock`), undefined)
  assert.equal(warning(), undefined)
})
