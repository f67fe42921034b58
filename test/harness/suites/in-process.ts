/**
 * Runs test files in this process: `node test/harness/suites/in-process.ts FILE ...`. They must open no socket and start no
 * process.
 */
import childProcess from 'node:child_process'
import dgram from 'node:dgram'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import { before } from 'node:test'
import { pathToFileURL } from 'node:url'
import { capturePromiseHook, pausePromiseHook } from './promise-hook.ts'

function refuse(): never {
  const error = new Error(
    'This test opens a socket or starts a process. List its file as `batched` in test/harness/suites/table.ts.',
  )
  // The code under test may catch the error.
  console.error(error)
  process.once('exit', () => {
    process.exitCode = 1
  })
  throw error
}
Object.assign(net.Server.prototype, { listen: refuse })
Object.assign(net.Socket.prototype, { connect: refuse })
Object.assign(dgram.Socket.prototype, { bind: refuse })
Object.assign(childProcess.ChildProcess.prototype, { spawn: refuse })
Object.assign(childProcess, { spawnSync: refuse, execSync: refuse, execFileSync: refuse })
syncBuiltinESMExports()

const loading = Promise.withResolvers<void>()
capturePromiseHook(() => before(() => loading.promise))
try {
  for (const file of process.argv.slice(2)) await import(pathToFileURL(file).href)
} finally {
  // Otherwise a file that fails to load leaves the others' tests waiting for ever.
  pausePromiseHook()
  loading.resolve()
}
