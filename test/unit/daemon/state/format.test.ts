import assert from 'node:assert/strict'
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { openTrained } from '../../../../src/cli/models/open-trained.ts'
import { open } from '../../../../src/cli/swarm/open.ts'
import { status } from '../../../../src/cli/swarm/status.ts'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import { checkStateFormat, recordStateFormat, stateFormat } from '../../../../src/daemon/state/format.ts'
import { isInUse, takeLock } from '../../../../src/daemon/state/state-directory.ts'
import { restoreDirectory } from '../../../releases/releases.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-format-'))
after(() => rm(root, { recursive: true }))
const resume = (data: string) => runDaemon({ data, origin: { kind: 'resume' }, listen: [] })

test('a directory from the future is refused by every command, and is left as it is', async () => {
  const data = join(root, 'future')
  await restoreDirectory('f7370257', 'finished', data)
  assert.equal(await checkStateFormat(data), undefined)
  await recordStateFormat(data)
  assert.equal(await checkStateFormat(data), stateFormat)

  await writeFile(
    join(data, 'format.json'),
    JSON.stringify({ format: stateFormat + 1, medoid: '9.0.0', more: 1 }),
  )
  const files = await readdir(data)
  const refusal = { code: 'DAEMON_UNKNOWN_FORMAT', message: /from medoid 9\.0\.0.*Upgrade medoid/ }
  await assert.rejects(resume(data), refusal)
  await assert.rejects(status({ data, json: false }, assert.fail), refusal)
  await assert.rejects(open({ data, browser: false }, assert.fail, AbortSignal.abort()), refusal)
  await assert.rejects(openTrained({ model: data, data: '', set: [], batch: 1, json: false }, true), refusal)
  assert.deepEqual(await readdir(data), files)

  await writeFile(join(data, 'format.json'), '{"form')
  await assert.rejects(resume(data), { code: 'DAEMON_UNKNOWN_FORMAT', message: /is damaged/ })
})

test('a state directory that cannot be created gives a coded error with the cause', async () => {
  await writeFile(join(root, 'file'), '')
  await assert.rejects(resume(join(root, 'file', 'state')), {
    code: 'DAEMON_NO_STATE_DIRECTORY',
    message: /ENOTDIR/,
  })
  await assert.rejects(resume(join(root, 'file')), { code: 'DAEMON_NO_STATE_DIRECTORY', message: /EEXIST/ })
})

test('a directory that can be locked but not written gives that error too, and stays free', async () => {
  const data = join(root, 'unwritable')
  // A folder in the place of the temporary file stops even root.
  await mkdir(join(data, `lock.${process.pid}.tmp`), { recursive: true })
  await assert.rejects(takeLock(data), { code: 'DAEMON_NO_STATE_DIRECTORY', message: /EISDIR/ })
  assert.equal(isInUse(data), false)
})
