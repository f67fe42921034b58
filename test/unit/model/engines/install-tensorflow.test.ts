/** `medoid install tensorflow` against a local server. npm and g++ are mocks that note their calls. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { after, beforeEach, describe, test } from 'node:test'
import { engineDirectory, versionOf } from '../../../../src/model/engines/added-engines.ts'
import { installEngine } from '../../../../src/model/engines/install-engine.ts'
import { tensorflowLibraries } from '../../../../src/model/engines/install-tensorflow.ts'
import { canHaveCuda } from '../../../../src/model/engines/missing-software.ts'
import type { PinnedFile } from '../../../../src/model/engines/pinned-download.ts'
import { canTunnel } from '../../../../src/model/engines/proxy.ts'
import { selfSignedCertificate } from '../../../../src/peer/network/certificate.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const { path: root, remove } = await makeTemporaryDirectory('medoid-engines-')
const [engines, programs, calls] = [join(root, 'engines'), join(root, 'bin'), join(root, 'calls')]
const systemPath = process.env.PATH

mkdirSync(join(root, 'lib'))
writeFileSync(join(root, 'lib/libtensorflow.so'), 'no real library')
const archive = execFileSync('tar', ['-cz', 'lib'], { cwd: root })

/** Each mock notes its first argument. That of tar then runs the real program. */
mkdirSync(programs)
for (const name of ['npm', 'tar', 'g++']) {
  const real = name === 'tar' ? `PATH='${systemPath}' exec tar "$@"` : ''
  writeFileSync(join(programs, name), `#!/bin/sh\necho "${name} $*" >> '${calls}'\n${real}\n`, {
    mode: 0o755,
  })
}

let served: Buffer | 'refused' | 'cut off' = archive
let [downloads, tunnels] = [0, 0]
const server = createTlsServer(selfSignedCertificate(), ({ socket }, response) => {
  downloads++
  if (served === 'refused') response.writeHead(503).end()
  else if (served !== 'cut off') response.end(served)
  else
    response
      .writeHead(200, { 'content-length': archive.length })
      .write(archive.subarray(0, 50), () => socket.destroy())
})
const proxy = createServer().on('connect', (_, socket) => {
  tunnels++
  socket.write('HTTP/1.1 200 OK\r\n\r\n')
  server.emit('connection', socket)
})
for (const one of [server, proxy]) await once(one.listen(0, '127.0.0.1'), 'listening')
const hostOf = (one: { address(): unknown }) => `127.0.0.1:${(one.address() as AddressInfo).port}`
after(async () => {
  server.close()
  proxy.close()
  await remove()
})

const pinned: PinnedFile = {
  url: `https://${hostOf(server)}/libtensorflow.tar.gz`,
  sha256: hash('sha256', archive),
  maxBytes: archive.length,
}

const install = (signal: AbortSignal) =>
  installEngine('tensorflow', signal, { tensorflow: { [versionOf('tensorflow')]: pinned } })

/** The calls of programs, apart from the check that they exist. */
const work = () =>
  readFileSync(calls, 'utf8')
    .split('\n')
    .filter((line) => line !== '' && !line.endsWith('--version'))

test('the pinned binding has a library with a digest', () => {
  assert.match(tensorflowLibraries[versionOf('tensorflow')]?.sha256 ?? '', /^[0-9a-f]{64}$/)
})

describe('an installation', { skip: !canHaveCuda }, () => {
  beforeEach(() => {
    process.env = { PATH: programs, MEDOID_ENGINES: engines, NODE_TLS_REJECT_UNAUTHORIZED: '0' }
    rmSync(engines, { recursive: true, force: true })
    writeFileSync(calls, '')
    served = archive
    downloads = 0
  })

  const changed = Buffer.from(archive.map((byte, i) => (i === 4 ? byte ^ 1 : byte)))
  for (const [name, answer, reason] of [
    [
      'changed',
      changed,
      `damaged or was changed: its SHA-256 is ${hash('sha256', changed)}, not ${pinned.sha256}`,
    ],
    ['too long', Buffer.concat([archive, archive]), `more than ${archive.length} bytes`],
    ['refused', 'refused', 'status 503'],
    ['cut off', 'cut off', 'aborted'],
  ] as const)
    test(`unpacks, runs and leaves nothing if the download is ${name}`, async ({ signal }) => {
      served = answer
      await assert.rejects(install(signal), { code: 'MODEL_ENGINE_NOT_ADDED', message: new RegExp(reason) })
      assert.deepEqual([work(), readdirSync(engines)], [[], []])
    })

  test('unpacks the pinned archive, runs no script of a package, and compiles the binding', async ({
    signal,
  }) => {
    assert.ok(await install(signal))

    assert.match(work().join('\n'), /^npm install .*--ignore-scripts .*\ntar .*\ng\+\+ .*tfjs_binding\.node/)
    const directory = engineDirectory('tensorflow')
    const library = join(directory, 'node_modules/@tensorflow/tfjs-node-gpu/deps/lib/libtensorflow.so')
    assert.equal(readFileSync(library, 'utf8'), 'no real library')
    assert.deepEqual(readdirSync(directory), ['node_modules', 'package.json'])
  })

  test('names a missing program before the download', async ({ signal }) => {
    process.env.PATH = engines
    await assert.rejects(install(signal), /This engine needs npm on the PATH/)
    assert.equal(downloads, 0)
  })

  test('never goes around a proxy, and shows no password of one', async ({ signal }) => {
    process.env.HTTPS_PROXY = `socks5://me:secret@${hostOf(proxy)}`
    await assert.rejects(install(signal), /^(?!.*secret).*HTTPS_PROXY must be a URL/)
    assert.equal(downloads, 0)

    process.env.HTTPS_PROXY = `http://${hostOf(proxy)}`
    const isInstalled = await install(signal).catch(() => false)
    assert.equal(isInstalled, canTunnel(process.env.HTTPS_PROXY))
    assert.deepEqual([tunnels, downloads], [Number(isInstalled), Number(isInstalled)])
  })
})
