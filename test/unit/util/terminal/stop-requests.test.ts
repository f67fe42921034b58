import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'
import { forkModule } from '../../../../src/util/module-file.ts'

const { npm_command: _, ...environment } = process.env
const url = new URL('../../../../src/util/terminal/stop-requests.ts', import.meta.url).href

/** Prints its process id, runs until it is asked to stop, and then prints `stopped`. */
const program = `
  import { onStopRequest } from '${url}'
  const timer = setInterval(() => {}, 1000)
  onStopRequest(() => { console.log('stopped'); clearInterval(timer); process.exit() })
  process.on('SIGHUP', () => console.log('still here'))
  console.log(process.pid)`
const words = ['--input-type=module', '-e', program]

function linesOf({ stdout }: ChildProcess): AsyncIterator<string> {
  assert.ok(stdout)
  return stdout.setEncoding('utf8')[Symbol.asyncIterator]()
}

test('a process without a terminal survives SIGHUP, as nohup promises, and ends at SIGTERM', async () => {
  const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'], env: environment })
  const lines = linesOf(child)
  await lines.next()
  child.kill('SIGHUP')
  assert.equal((await lines.next()).value, 'still here\n')
  child.kill('SIGTERM')
  assert.equal((await lines.next()).value, 'stopped\n')
  await once(child, 'exit')
})

test('a process that was started with an IPC channel ends with its parent', async () => {
  const child = spawn(process.execPath, words, {
    stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
    env: environment,
  })
  const lines = linesOf(child)
  await lines.next()
  // The end of the parent closes the channel.
  child.disconnect()
  assert.equal((await lines.next()).value, 'stopped\n')
})

test('a run whose supervisor has ended while it was still loading ends too', {
  timeout: 20_000,
}, async (t) => {
  const loading = "if (process.connected) await new Promise((resolve) => process.once('disconnect', resolve))"
  const child = spawn(process.execPath, ['--input-type=module', '-e', loading + program], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    env: { ...environment, MEDOID_STUDY: 'id' },
  })
  t.after(() => child.kill('SIGKILL'))
  child.disconnect()
  assert.deepEqual(await once(child, 'exit'), [0, null])
})

test('a process that npm started ends with the shell in which npm ran it', async () => {
  const shell = spawn('sh', ['-c', '"$@" & wait', 'sh', process.execPath, ...words], {
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...environment, npm_command: 'exec' },
  })
  const lines = linesOf(shell)
  await lines.next()
  shell.kill('SIGTERM')
  assert.equal((await lines.next()).value, 'stopped\n')
})

test("SIGUSR1 is ignored, and a scheduler's SIGUSR2 and SIGTERM leave time to save", async (t) => {
  const listener = `
    import { onStopRequest } from '${url}'
    import inspector from 'node:inspector'
    setInterval(() => {}, 1000)
    onStopRequest((isUrgent) => console.log(JSON.stringify([isUrgent, inspector.url()])))
    console.log('ready')`
  const options = ['--inspect-port=127.0.0.1:0', '--input-type=module', '-e', listener]
  const child = spawn(process.execPath, options, { env: environment })
  t.after(() => child.kill('SIGKILL'))
  const lines = linesOf(child)
  await lines.next()
  child.kill('SIGUSR1')
  for (const signal of ['SIGUSR2', 'SIGUSR2', 'SIGTERM'] as const) {
    child.kill(signal)
    assert.equal((await lines.next()).value, '[false,null]\n')
  }
})

test('SIGUSR1 opens no debugger in a child process', async () => {
  const probe = `
    process.kill(process.pid, 'SIGUSR1')
    setTimeout(() => process.exit(require('node:inspector').url() ? 1 : 0), 300)`
  const child = forkModule('unused', { execArgv: ['--inspect-port=127.0.0.1:0', '-e', probe] })
  assert.deepEqual(await once(child, 'exit'), [0, null])
})

test('SIGHUP on a terminal grants no last round as SIGUSR2 does, and only a second SIGTERM is urgent', async () => {
  const listener = `
    import { onStopRequest } from '${url}'
    import { syncBuiltinESMExports } from 'node:module'
    import tty from 'node:tty'
    tty.isatty = () => true
    syncBuiltinESMExports()
    let now = 0
    performance.now = () => (now += 1000)
    const requests = []
    onStopRequest((isUrgent, warning) => requests.push(isUrgent ? 'urgent' : warning ? 'warned' : 'plain'))
    for (const signal of ['SIGHUP', 'SIGUSR2', 'SIGTERM', 'SIGTERM']) process.emit(signal)
    console.log(requests.join())`
  const child = spawn(process.execPath, ['--input-type=module', '-e', listener], { env: environment })
  assert.equal((await linesOf(child).next()).value, 'plain,warned,plain,urgent\n')
})
