/** The compressed chunks of a payload. */
import assert from 'node:assert/strict'
import { chunkBytes } from '../../../../src/gossip/chunks.ts'
import { packChunk, unpackChunk } from '../../../../src/gossip/packing.ts'
import { oneOf } from '../target.ts'

const lengthBytes = 3

/** The input is the length that the sender has announced, and then its frame. */
function foreignFrame(bytes: Buffer): boolean {
  if (bytes.length < lengthBytes) return false
  const length = Math.min(bytes.readUIntLE(0, lengthBytes), chunkBytes)
  const chunk = unpackChunk(bytes.subarray(lengthBytes), length)
  if (chunk !== undefined) assert.equal(chunk.length, length)
  return chunk !== undefined
}

function roundTrip(chunk: Buffer): boolean {
  const frame = packChunk(chunk)
  const received = frame.length < chunk.length ? unpackChunk(frame, chunk.length) : frame
  assert.ok(received !== undefined && chunk.equals(received))
  return true
}

export const fuzz = oneOf(foreignFrame, roundTrip)
