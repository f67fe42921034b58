/**
 * Cheap substitutes for Ed25519 and for the primitives of Noise. They are not secure, but no simulated attacker forges
 * signatures or reads the wire. All results have the real length, and a wrong key still fails.
 */
import crypto, { hash, type JsonWebKeyInput } from 'node:crypto'
import type { Bytes } from '../../src/peer/base/stream-io.ts'
import type { Replace } from './system.ts'

// The package does not export the primitives that it uses by default.
const { defaultCrypto } = await import(
  new URL('crypto/index.js', import.meta.resolve('@chainsafe/libp2p-noise')).href
)

const tagBytes = 16

/** A signature is the SHA-512 of the public key and the message. */
function replaceSignatures(replace: Replace): void {
  const sign = (message: Uint8Array, key: Buffer) => hash('sha512', Buffer.concat([key, message]), 'buffer')
  for (const name of ['createPrivateKey', 'createPublicKey'])
    replace(crypto, name, (_, { key }: JsonWebKeyInput) => Buffer.from(`${key.x}`))
  replace(crypto, 'sign', (_, _algorithm: null, message: Uint8Array, key: Buffer) => sign(message, key))
  replace(crypto, 'verify', (_, _algorithm: null, message: Uint8Array, key: Buffer, signature: Uint8Array) =>
    sign(message, key).equals(signature),
  )
}

/** A ciphertext is the plaintext, then the nonce and the start of the key. So lost or reordered messages still fail. */
function replaceNoise(replace: Replace): void {
  let keys = 0
  replace(defaultCrypto, 'generateX25519KeyPair', () => {
    const key = hash('sha256', `${keys++}`, 'buffer')
    return { publicKey: key, privateKey: key }
  })
  replace(defaultCrypto, 'generateX25519SharedKey', (_, own: Uint8Array, other: Bytes) =>
    Uint8Array.from(other.subarray(), (byte, i) => byte ^ (own[i] ?? 0)),
  )
  replace(crypto, 'createSecretKey', (_, key: Uint8Array) => key)
  type Input = [data: Bytes, nonce: Uint8Array, associated: Uint8Array, key: Uint8Array]
  replace(defaultCrypto, 'chaCha20Poly1305Encrypt', (_, ...[data, nonce, , key]: Input) =>
    Buffer.concat([data.subarray(), nonce, key], data.byteLength + tagBytes),
  )
  replace(defaultCrypto, 'chaCha20Poly1305Decrypt', (_, ...[data, nonce, , key]: Input) => {
    const bytes = data.subarray()
    if (!Buffer.concat([nonce, key], tagBytes).equals(bytes.subarray(-tagBytes)))
      throw new Error('wrong key or nonce')
    return bytes.subarray(0, -tagBytes)
  })
}

export function replaceCrypto(replace: Replace): void {
  replaceSignatures(replace)
  replaceNoise(replace)
}
