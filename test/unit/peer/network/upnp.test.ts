/** A hostile device on loopback. `npm run test:upnp` uses the software of a real router. */
import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { maxRouterAnswerBytes } from '../../../../src/peer/limits/network.ts'
import { addMapping, findRouter } from '../../../../src/peer/network/upnp.ts'

const host = '127.0.0.1'
const own = { host, port: 4001 }
const everyAnswer = `<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:2</serviceType>
  <controlURL>/control</controlURL></service>
  <NewExternalIPAddress>192.0.2.1</NewExternalIPAddress><NewReservedPort>4002</NewReservedPort>`

async function serve(t: TestContext, answer: RequestListener): Promise<URL> {
  const server = createServer(answer).listen(0, host)
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return new URL(`http://${host}:${(server.address() as AddressInfo).port}/`)
}

test('a search passes over malformed packets and URLs of other hosts, and finds the router', async (t) => {
  const paths: unknown[] = []
  const url = await serve(t, (request, response) => {
    paths.push(request.url)
    response.end(everyAnswer)
  })
  const answers = [`http://localhost:${url.port}/private`, url].map(
    (at) => `HTTP/1.1 200 OK\r\nLOCATION: ${at}\r\n`,
  )
  await using device = createSocket('udp4', (_, { port }) => {
    for (const packet of ['X * HTTP/1.1', 'HTTP/1.1 200 OK', ...answers]) device.send(packet, port, host)
  })
  await once(device.bind(0, host), 'listening')
  const router = await findRouter(host, t.signal, { host, port: device.address().port })
  assert.deepEqual(await addMapping(router ?? assert.fail(), own, 4001, t.signal), {
    host: '192.0.2.1',
    port: 4002,
  })
  assert.deepEqual(paths, ['/', '/control', '/control'])
})

test('an answer without an end is refused, and a redirect is not followed', async (t) => {
  const endless = await serve(t, (_, response) => response.write(Buffer.alloc(maxRouterAnswerBytes + 1)))
  await assert.rejects(addMapping(endless, own, 4001, t.signal), /sent more than/)
  const { href } = await serve(t, (_, response) => response.end(everyAnswer))
  const redirecting = await serve(t, (_, response) => response.writeHead(307, { location: href }).end())
  await assert.rejects(addMapping(redirecting, own, 4001, t.signal), /fetch failed/)
})
