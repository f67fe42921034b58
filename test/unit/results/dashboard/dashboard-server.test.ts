import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage, Server } from 'node:http'
import { connect } from 'node:net'
import { type TestContext, test } from 'node:test'
import { servePage } from '../../../../src/results/dashboard/dashboard-server.ts'
import { RunWatcher } from '../../../../src/results/dashboard/run-watcher.ts'
import { SwarmSource } from '../../../../src/results/dashboard/swarm-source.ts'
import { RunRecord } from '../../../../src/results/status/run-record.ts'
import { sampleSwarm } from './sample-swarm.ts'

function serveSample(t: TestContext) {
  const source = new SwarmSource(
    () => sampleSwarm(40),
    () => 'learn',
  )
  const watcher = new RunWatcher({ record: new RunRecord(':memory:'), source })
  t.after(() => watcher[Symbol.dispose]())
  return servePage({ watcher })
}

// `fetch` does not let its caller set the header Host.
async function statusOf(url: string, host = 'localhost'): Promise<number | undefined> {
  const [response] = (await once(get(url, { headers: { host }, agent: false }), 'response')) as [
    IncomingMessage,
  ]
  return response.resume().statusCode
}

test('only requests with the token and to this machine by its own name are answered', async (t) => {
  await using page = await serveSample(t)
  assert.equal(await statusOf(page.url), 200)
  assert.equal(await statusOf(page.url, 'localhost.example.org'), 403)
  assert.equal(await statusOf(page.url.replace(page.token, '0'.repeat(32))), 403)
  assert.equal(await statusOf(`${page.url}../etc/passwd`), 403)
  for (const path of ['runs/x', 'runs/9', 'constructor']) assert.equal(await statusOf(page.url + path), 404)
})

test('a browser may not take an answer for another type, such as HTML', async (t) => {
  await using page = await serveSample(t)
  const { headers } = await fetch(`${page.url}metrics`)
  assert.equal(headers.get('x-content-type-options'), 'nosniff')
})

test('metrics have the names and the format of Prometheus', async (t) => {
  await using page = await serveSample(t)
  const response = await fetch(`${page.url}metrics`)
  assert.match(response.headers.get('content-type') ?? '', /^text\/plain; version=0\.0\.4/)
  const text = await response.text()
  assert.match(text, /^# TYPE medoid_step gauge\nmedoid_step\{peer="12D3KooWSample1"\} 40$/m)
  assert.match(text, /^medoid_time_seconds_total\{peer="12D3KooWSample1",activity="compute"\} 5\.2$/m)
})

test('silent sockets do not block the page', async (t) => {
  await using page = await serveSample(t)
  for (let i = 0; i < 100; i++)
    await once(
      connect(page.port, '127.0.0.1')
        .on('error', () => {})
        .resume(),
      'connect',
    )
  assert.equal(await statusOf(page.url), 200)
})

test('a connection that cannot be accepted does not end the process', async (t) => {
  const { mock } = t.mock.method(Server.prototype, 'listen')
  await using page = await serveSample(t)
  assert.ok(mock.calls[0]?.result?.emit('error', new Error('accept EMFILE')))
  assert.equal(await statusOf(page.url), 200)
})
