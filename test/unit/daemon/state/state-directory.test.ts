import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { access, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { Server } from 'node:net'
import { hostname, tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { after, before, test } from 'node:test'
import {
  makeStateDirectory,
  readLockHolder,
  readMembership,
  takeLock,
  writeMembership,
} from '../../../../src/daemon/state/state-directory.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'

let root: string
before(async () => {
  root = await mkdtemp(join(tmpdir(), 'medoid-state-'))
})
after(() => rm(root, { recursive: true }))

async function directory(...names: string[]): Promise<string> {
  const path = join(root, ...names)
  await makeStateDirectory(path)
  return path
}

test('only its owner can read a state directory', async () => {
  const data = await directory('fresh', 'inner')
  assert.equal((await stat(data)).mode & 0o777, 0o700)
})

/** Takes the lock of a directory in another process, and returns this process. */
async function holderOf(data: string) {
  const url = new URL('../../../../src/daemon/state/state-directory.ts', import.meta.url).href
  const program = `
    import { takeLock } from '${url}'
    await takeLock(process.argv[1])
    console.log('locked')
    setInterval(() => {}, 1000)`
  const holder = spawn(process.execPath, ['--input-type=module', '-e', program, data], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await once(holder.stdout, 'data')
  return holder
}

test('a directory belongs to its process until that ends, however it ends', async () => {
  const data = await directory('held')
  const holder = await holderOf(data)
  // A process id proves nothing: in another container, this one may be ours.
  await writeFile(join(data, 'lock'), JSON.stringify({ pid: process.pid, host: 'other', socket: '' }))
  await assert.rejects(takeLock(data), {
    code: 'DAEMON_DATA_IN_USE',
    message: new RegExp(`Process ${process.pid} on other `),
  })
  holder.kill('SIGKILL')
  await once(holder, 'exit')
  // The process id of a running process, as after a restart of the machine.
  for (const left of [JSON.stringify({ pid: process.ppid, host: 'other', socket: '' }), 'half a li']) {
    await writeFile(join(data, 'lock'), left)
    const lock = await takeLock(data)
    assert.deepEqual(await readLockHolder(data), { pid: process.pid, host: hostname(), socket: lock.socket })
    await lock.release()
    assert.equal(await readLockHolder(data), undefined)
  }
})

test('of several peers that start at the same moment, one gets the directory', async () => {
  const data = await directory('contested')
  const outcomes = await Promise.allSettled([1, 2, 3].map(() => takeLock(data)))
  assert.deepEqual(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected', 'rejected'])
})

test('of two processes that find a stale lock at the same moment, only one gets the directory', async (t) => {
  const program = `
    import { takeLock } from '${new URL('../../../../src/daemon/state/state-directory.ts', import.meta.url)}'
    const locks = []
    process.on('message', (data) => takeLock(data).then((lock) => locks.push(lock) && 'locked', ({ code }) => code).then((text) => process.send(text)))`
  const rivals = [1, 2].map(() =>
    spawn(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    }),
  )
  t.after(() => rivals.map((rival) => rival.kill()))
  for (let round = 0; round < 20; round++) {
    const data = await directory(`race-${round}`)
    await writeFile(join(data, 'lock'), JSON.stringify({ pid: 4_194_000, host: hostname(), socket: '' }))
    for (const rival of rivals) rival.send(data)
    const answers = await Promise.all(rivals.map(async (rival) => (await once(rival, 'message'))[0]))
    assert.deepEqual(answers.sort(), ['DAEMON_DATA_IN_USE', 'locked'])
  }
})

test('the control socket is in the directory, or in a temporary one if the path is too long', async () => {
  const short = await directory('s')
  const lock = await takeLock(short)
  assert.equal(lock.socket, join(short, 'control.sock'))
  await lock.release()

  const long = await directory('l'.repeat(120))
  const other = await takeLock(long)
  assert.ok(Buffer.byteLength(other.socket) <= 100)
  assert.equal((await stat(join(other.socket, '..'))).mode & 0o777, 0o700)
  await other.release()
  await assert.rejects(access(join(other.socket, '..')), { code: 'ENOENT' })
})

test('the control socket has a short path even if the temporary folder has a long one', async (t) => {
  const long = await directory('t'.repeat(120))
  const before = tmpdir()
  process.env.TMPDIR = long
  t.after(() => {
    process.env.TMPDIR = before
  })
  const lock = await takeLock(long)
  await lock.release()
  assert.ok(Buffer.byteLength(lock.socket) <= 100, lock.socket)
})

test('releasing the lock keeps the files of the directory, however its path is spelled', async () => {
  const data = await directory('spelled')
  await writeFile(join(data, 'notes.txt'), 'mine')
  await symlink(data, join(root, 'link'))
  for (const path of [
    `${data}/`,
    `${data}/.`,
    `${root}//spelled`,
    `./${relative('.', data)}`,
    `${root}/link/`,
  ]) {
    await (await takeLock(path)).release()
    assert.deepEqual((await readdir(data)).sort(), ['.gitignore', '.in-use', 'notes.txt'], path)
  }
})

test('on a disk without sockets, the control socket is in a temporary directory', async (t) => {
  const data = await directory('no-sockets')
  t.mock.method(Server.prototype, 'listen', function (this: Server) {
    process.nextTick(() => this.emit('error', new Error('EPERM: operation not permitted')))
    return this
  })
  const { socket, release } = await takeLock(data)
  assert.notEqual(dirname(socket), data)
  await release()
})

test('a membership reads back unchanged, and an invalid file is refused', async () => {
  const data = await directory('member')
  assert.equal(await readMembership(data), undefined)
  const founder = await newIdentity()
  const document = await signDocument(founder, '{}')
  const signed = await signRoster(
    founder,
    rosterOf(swarmIdOf(document), [{ peer: founder.peer, role: 'peer' }]),
  )
  const membership = {
    document,
    signed: { ...signed, roster: { ...signed.roster, members: [...signed.roster.members] } },
    addresses: { [founder.peer]: ['/ip4/127.0.0.1/tcp/4001'] },
    hasBegun: false,
  }
  await writeMembership(data, membership)
  assert.deepEqual(await readMembership(data), membership)
  await writeMembership(data, { ...membership, hasBegun: true })
  assert.deepEqual(await readMembership(data), { ...membership, hasBegun: true })
  await writeFile(join(data, 'swarm.json'), '{"document":')
  await assert.rejects(readMembership(data), { code: 'DAEMON_BAD_STATE', message: /swarm\.json/ })
})

test('the half-written files of a killed peer are removed, even if its process id is in use again', async () => {
  const data = await directory('unfinished')
  await writeFile(join(data, 'lock'), JSON.stringify({ pid: 1, host: hostname(), socket: '' }))
  const leftovers = ['model.safetensors.1.tmp', '.nfs00000000004a01f300000007']
  for (const name of [...leftovers, 'notes.tmp', '.nfsrc']) await writeFile(join(data, name), '')
  await (await takeLock(data)).release()
  for (const name of leftovers) await assert.rejects(access(join(data, name)))
  for (const name of ['notes.tmp', '.nfsrc']) await access(join(data, name))
})
