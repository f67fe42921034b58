import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeVector, encodeVector } from '../../../src/attack/intercept.ts'

test('a vector is decoded from a Buffer that is a part of a larger one, as sockets deliver it', () => {
  const bytes = Buffer.concat([new Uint8Array(3), encodeVector(Float32Array.of(1, 2)), new Uint8Array(5)])
  assert.deepEqual(decodeVector(bytes.subarray(3, 11)), Float32Array.of(1, 2))
})
