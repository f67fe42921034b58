/** The place of an extra start. copies.test.ts has the cases that all copies share. */
import assert from 'node:assert/strict'
import { execSync } from 'node:child_process'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openScriptCopy } from '../../../../src/daemon/project/script-copy.ts'
import { isLocked, lockFile } from '../../../../src/util/file-lock.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { limitDisk } from './copy-cases.ts'

async function makeProject(t: TestContext) {
  const { path, remove } = await makeTemporaryDirectory('medoid-test-')
  t.after(remove)
  const project = fs.realpathSync(path)
  const at = (name: string) => join(project, name)
  const write = (name: string, text = 'old') => {
    fs.mkdirSync(dirname(at(name)), { recursive: true })
    fs.writeFileSync(at(name), text)
  }
  /** Returns a time after the files so far, and before all later ones. The clock of a file system moves in steps. */
  const tick = () => {
    const changedAt = () => {
      write('clock')
      return fs.statSync(at('clock')).ctimeMs
    }
    const before = changedAt()
    let after = before
    while (after === before) after = changedAt()
    return after
  }
  return { project, at, write, tick }
}

test('the temporary state directory has the inputs, and no checkpoint or file of medoid', async (t) => {
  const { project, at, write, tick } = await makeProject(t)
  for (const name of ['identity.key', 'splits/test.txt', 'images/1.png']) write(`state/${name}`)
  const resultsSinceMs = tick()
  write('state/checkpoints/1')

  const options = { command: 'ls state', project, data: at('state'), dataset: at('state/images') }
  await using copy = await openScriptCopy({ ...options, resultsSinceMs })
  assert.deepEqual(fs.readdirSync(copy.state), ['images', 'splits'])
  assert.equal(fs.readFileSync(join(copy.state, 'splits/test.txt'), 'utf8'), 'old')
  assert.ok(fs.lstatSync(join(copy.state, 'images')).isSymbolicLink())
  assert.equal(`${execSync(copy.command)}`, 'checkpoints\nimages\nsplits\n')
})

test("a copy leaves out another member's copy in the project, whose links lead everywhere", async (t) => {
  const { project, at, write } = await makeProject(t)
  const elsewhere = await makeProject(t)
  elsewhere.write('private.txt')
  write('tmp/medoid-copies-a1B2c3/plan.json')
  fs.symlinkSync(elsewhere.project, at('tmp/medoid-copies-a1B2c3/neighbour'))

  await using copy = await openScriptCopy({ command: 'find -L tmp -type f', project, dataset: undefined })
  assert.equal(`${execSync(copy.command)}`, '')
})

test('large data beside the script are linked, but a result is copied, or there is no start', async (t) => {
  const { project, at, write, tick } = await makeProject(t)
  write('data/scans', 'x'.repeat(5000))
  const resultsSinceMs = tick()
  write('best.pt', 'x'.repeat(2000))
  limitDisk(t, 4000)

  const options = { command: 'test -L data/scans && echo new > best.pt', project, dataset: undefined }
  await using copy = await openScriptCopy({ ...options, resultsSinceMs })
  execSync(copy.command)
  assert.equal(fs.statSync(at('best.pt')).size, 2000)

  write('best.pt', 'x'.repeat(5000))
  await assert.rejects(openScriptCopy({ ...options, resultsSinceMs }), /MODEL_TRAINER_NO_ROOM.*--dataset/)
})

test("the command's program, cd and PYTHONPATH lead into the copy, and its other arguments do not", async (t) => {
  const { project, at, write } = await makeProject(t)
  write('tools/save.sh', 'echo "$1" "$PYTHONPATH" | tee here "$(dirname "$0")/beside"')
  const command = `cd '${project}' && PYTHONPATH=/lib:${at('src')} sh ${at('tools/save.sh')} ${at('out')}`

  await using copy = await openScriptCopy({ command, project, dataset: undefined })
  const printed = `${execSync(copy.command)}`
  assert.equal(copy.withOriginalPaths(printed), `${at('out')} /lib:${at('src')}\n`)
  assert.ok(printed.startsWith(at('out')) && !printed.includes(`:${at('src')}`))
  assert.deepEqual(fs.readdirSync(project, { recursive: true }), ['tools', 'tools/save.sh'])
})

test('a copy releases no lock of this process', async (t) => {
  const { project, at } = await makeProject(t)
  const lock = lockFile(at('privacy.ledger.lock'))
  t.after(() => lock?.release())
  await using _copy = await openScriptCopy({ command: 'true', project, dataset: undefined })

  const module = new URL('../../../../src/util/file-lock.ts', import.meta.url)
  const input = `console.log((await import('${module}')).${isLocked.name}('${at('privacy.ledger.lock')}'))`
  assert.match(`${execSync(`'${process.execPath}' --input-type=module`, { input })}`, /true/)
})
