import assert from 'node:assert/strict'
import { chmod, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { generateKeyPair, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import {
  createIdentity,
  isPeerId,
  isSignedBy,
  newIdentity,
  readIdentity,
  readOrCreateIdentity,
  signDocumentBytes,
} from '../../../src/peer/identity.ts'

let directory: string
before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-identity-'))
})
after(() => rm(directory, { recursive: true }))

test('a key file can be read back, and only its owner can read it', async () => {
  const path = join(directory, 'written.key')
  const made = await createIdentity(path)
  assert.equal((await stat(path)).mode & 0o777, 0o600)
  assert.equal((await readIdentity(path))?.peer, made.peer)
  assert.equal((await readOrCreateIdentity(path)).peer, made.peer)
})

test('a key is never replaced', async () => {
  const path = join(directory, 'kept.key')
  await createIdentity(path)
  const before = await readFile(path)
  await assert.rejects(createIdentity(path), { code: 'PEER_KEY_EXISTS' })
  assert.deepEqual(await readFile(path), before)
})

test('a key that other users can read is refused, and the message has the command that fixes it', async () => {
  const path = join(directory, 'open.key')
  await createIdentity(path)
  for (const mode of [0o640, 0o604, 0o644]) {
    await chmod(path, mode)
    await assert.rejects(readIdentity(path), {
      code: 'PEER_KEY_EXPOSED',
      message: new RegExp(`chmod 600 ${path}`),
    })
  }
  await chmod(path, 0o600)
  assert.notEqual(await readIdentity(path), undefined)
})

test('a file without an Ed25519 key is refused', async () => {
  const path = join(directory, 'broken.key')
  const secp256k1 = privateKeyToProtobuf(await generateKeyPair('secp256k1'))
  for (const content of [Buffer.alloc(0), Buffer.from('not a key'), secp256k1]) {
    await writeFile(path, content, { mode: 0o600 })
    await assert.rejects(readIdentity(path), { code: 'PEER_KEY_UNREADABLE' })
  }
})

test('a missing file gives no identity', async () => {
  assert.equal(await readIdentity(join(directory, 'absent.key')), undefined)
})

test('a signature is valid only for its peer, its kind of document and its document', async () => {
  const [one, other] = [await newIdentity(), await newIdentity()]
  const document = Buffer.from('three peers out of four')
  const signature = await signDocumentBytes(one, 'roster', document)
  assert.equal(await isSignedBy(one.peer, 'roster', document, signature), true)
  assert.equal(await isSignedBy(other.peer, 'roster', document, signature), false)
  assert.equal(await isSignedBy(one.peer, 'swarm', document, signature), false)
  assert.equal(await isSignedBy(one.peer, 'roster', Buffer.from('three peers out of five'), signature), false)
  assert.equal(await isSignedBy(one.peer, 'roster', document, signature.slice(1)), false)
  assert.equal(await isSignedBy('nobody', 'roster', document, signature), false)
})

test('isPeerId accepts the ids of Ed25519 keys and nothing else', async () => {
  const { peer } = await newIdentity()
  assert.equal(isPeerId(peer), true)
  for (const text of [
    '',
    peer.slice(1),
    `${peer}1`,
    peer.replace(/.$/, '0'),
    'QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N',
  ])
    assert.equal(isPeerId(text), false, text)
})
