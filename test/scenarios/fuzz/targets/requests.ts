/** Requests from other programs on the same machine: to the page, and to the control socket. */
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { serveControl } from '../../../../src/daemon/status/control-socket.ts'
import { servePage } from '../../../../src/results/dashboard/dashboard-server.ts'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { SwarmSource } from '../../../../src/results/dashboard/swarm-source.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import { sampleSwarm } from '../../../unit/results/dashboard/sample-swarm.ts'
import { oneOf } from '../target.ts'

const peers = sampleSwarm(40)
const source = new SwarmSource(
  () => peers,
  () => 'learn',
)
const watcher = new RunWatcher({ record: new RunRecord(':memory:'), source })
const page = await servePage({ watcher, before: { port: 0, token: 'secret' } })
const folder = await mkdtemp(join(tmpdir(), 'medoid-fuzz-'))
const path = join(folder, 'control.sock')
const control = await serveControl(path, () => peers[0]?.status ?? assert.fail())

/** Ends both servers. */
export async function close(): Promise<void> {
  watcher[Symbol.dispose]()
  await Promise.all([page[Symbol.asyncDispose](), control.close()])
  await rm(folder, { recursive: true })
}

/** Returns the answer to `bytes`. It is empty if the server resets the connection. */
const answerTo = (bytes: Buffer, socket: Socket) => text(socket.end(bytes)).catch(() => '')

/** No request may cause an internal error, or succeed without the token. */
async function askPage(bytes: Buffer): Promise<boolean> {
  const answer = await answerTo(bytes, connect(page.port, '127.0.0.1'))
  assert.doesNotMatch(answer, /^HTTP\/1\.1 500/m)
  const isAnswered = answer.startsWith('HTTP/1.1 200')
  assert.ok(!isAnswered || bytes.includes(page.token))
  return isAnswered
}

export const fuzz = oneOf(askPage, async (bytes) =>
  (await answerTo(bytes, connect(path))).includes('"phase"'),
)
