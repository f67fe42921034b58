/**
 * Runs test files in this process: `node test/suites/in-process.ts FILE ...`. They must open no socket and start no
 * process.
 */
import { type AsyncHook, createHook } from 'node:async_hooks'
import childProcess from 'node:child_process'
import dgram from 'node:dgram'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import { before } from 'node:test'
import { pathToFileURL } from 'node:url'

function refuse(): never {
  const error = new Error(
    'This test opens a socket or starts a process. List its file as `separate` in test/suites/table.ts.',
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

// node:test follows every promise with an async hook, to know the suite of a new test and the test of an uncaught
// error. That is over half the time of a simulation. So the hook ends when all files are loaded, before the first test.
// An uncaught error still fails the run.
const hooks: AsyncHook[] = []
const prototype: AsyncHook = Object.getPrototypeOf(createHook({}))
const { enable } = prototype
prototype.enable = function (this: AsyncHook) {
  hooks.push(this)
  return enable.call(this)
}
const loading = Promise.withResolvers<void>()
before(() => loading.promise)
prototype.enable = enable
for (const file of process.argv.slice(2)) await import(pathToFileURL(file).href)
for (const hook of hooks) hook.disable()
loading.resolve()
