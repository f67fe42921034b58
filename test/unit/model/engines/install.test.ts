/** `medoid install cuda` downloads through a proxy. The proxy here forwards nothing, and plays the NuGet feed itself. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { cudaProviderOf, versionOf } from '../../../../src/model/engines/added-engines.ts'
import { cudaDigests } from '../../../../src/model/engines/cuda-digest.ts'
import { installEngine } from '../../../../src/model/engines/install-engine.ts'
import { canHaveCuda } from '../../../../src/model/engines/missing-software.ts'
import { selfSignedCertificate } from '../../../../src/peer/network/certificate.ts'
import { testedCli } from '../../../harness/medoid-process.ts'

const engines = await mkdtemp(join(tmpdir(), 'medoid-engines-'))
const version = versionOf('cuda')

const archive = new (createRequire(import.meta.resolve('onnxruntime-node'))('adm-zip'))()
for (const name of ['cuda', 'shared', 'tensorrt'])
  archive.addFile(
    `runtimes/linux-x64/native/libonnxruntime_providers_${name}.so`,
    Buffer.from(`no real ${name}`),
  )

const bytes: Buffer = archive.toBuffer()

let download: 'refused' | 'cut off' | 'whole' = 'refused'
const feed = createTlsServer(selfSignedCertificate(), ({ url = '', socket }, response) => {
  const resources = [{ '@type': 'PackageBaseAddress/3.0.0', '@id': 'https://feed.invalid/' }]
  if (url.endsWith('.json'))
    response
      .setHeader('content-type', 'application/json')
      .end(JSON.stringify({ resources, versions: [version] }))
  else if (download === 'refused') response.writeHead(503).end()
  else if (download === 'whole') response.end(bytes)
  else
    response
      .writeHead(200, { 'content-length': bytes.length })
      .write(bytes.subarray(0, 50), () => socket.destroy())
})
const proxy = createServer().on('connect', (_, socket) => {
  socket.write('HTTP/1.1 200 OK\r\n\r\n')
  feed.emit('connection', socket)
})
await once(proxy.listen(0, '127.0.0.1'), 'listening')
after(async () => {
  proxy.close()
  await rm(engines, { recursive: true })
})

const env = {
  PATH: process.env.PATH,
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
  MEDOID_ENGINES: engines,
  HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  NODE_TLS_REJECT_UNAUTHORIZED: '0',
}

function medoid(...words: string[]): Promise<{ readonly failed: boolean; readonly text: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [testedCli, ...words], { env }, (error, stdout, stderr) =>
      resolve({ failed: error !== null, text: stdout + stderr }),
    ),
  )
}

test('the pinned runtime has a digest', () => {
  assert.equal(Buffer.from(cudaDigests[version] ?? '', 'base64').length, 64)
})

test('a failed or changed download leaves nothing, and a whole one gives the runtime its provider', {
  skip: !canHaveCuda,
}, async (t) => {
  const vectors = fileURLToPath(new URL('../../../fixtures/vectors/gradients', import.meta.url))
  const before = await medoid('conformance', vectors, '--engine', 'cuda')
  assert.match(before.text, /^MODEL_ENGINE_FAILED: .*run: medoid install cuda\./)
  for (download of ['refused', 'cut off'] as const) {
    const { failed, text } = await medoid('install', 'cuda')
    assert.ok(failed)
    assert.match(text, download === 'refused' ? /MODEL_ENGINE_NOT_ADDED: .*503/ : /MODEL_ENGINE_NOT_ADDED: /)
    assert.deepEqual(readdirSync(engines), [])
  }
  download = 'whole'
  const changed = await medoid('install', 'cuda')
  assert.ok(
    changed.failed && /MODEL_ENGINE_NOT_ADDED: .*damaged or was changed/.test(changed.text),
    changed.text,
  )
  assert.deepEqual(readdirSync(engines), [])
  // The installer inherits this environment, and must not get a real proxy or an exception from the mock.
  process.env = env
  assert.ok(await installEngine('cuda', t.signal, { cuda: { [version]: hash('sha512', bytes, 'base64') } }))
  assert.match((await medoid('install', 'cuda')).text, /^It is already installed\.$/m)
  const directory = join(engines, `cuda-${version}`)
  assert.deepEqual(readdirSync(directory), ['node_modules'])
  const provider = cudaProviderOf(join(directory, 'node_modules/onnxruntime-node'))
  assert.equal(readFileSync(provider, 'utf8'), 'no real cuda')
  assert.equal(statSync(directory).mode & 0o777, 0o755)
  // The copy of the runtime computes the CPU's gradient, and then tries to load its provider.
  const { failed, text } = await medoid('model', 'mlp', '--engine', 'cuda', '--no-check')
  assert.ok(failed && /Failed to load shared library.*--backend cpu/.test(text), text)
})
