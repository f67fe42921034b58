/** The binary frames of members and strangers. An accepted frame must have only one encoding. */
import assert from 'node:assert/strict'
import { createSecretKey } from 'node:crypto'
import { ModelDownload } from '../../../../src/daemon/recovery/model-download.ts'
import {
  decodeAnnouncement,
  encodeAnnouncement,
  signatureOf,
  signEnvelope,
} from '../../../../src/gossip/announcement.ts'
import * as datagram from '../../../../src/gossip/datagram.ts'
import { decodeAnswer, decodeRequest, encodeRequest } from '../../../../src/gossip/pull-frames.ts'
import { formatTag, parseTag } from '../../../../src/messaging/tag.ts'
import { FrameCheck, GreetingCheck } from '../../../../src/peer/base/frame-check.ts'
import { FrameUsage } from '../../../../src/peer/host/connection-guard.ts'
import { strangerAllowance } from '../../../../src/peer/limits/connections.ts'
import { decodeFields, encodeFields, type Fields } from '../../../../src/peer/network/control-messages.ts'
import { oneOf, type Target } from '../target.ts'

function roundTrip<T>(decode: (bytes: Buffer) => T | undefined, encode: (value: T) => Uint8Array): Target {
  return (bytes) => {
    const value = decode(bytes)
    if (value !== undefined) assert.deepEqual(Buffer.from(encode(value)), bytes)
    return value !== undefined
  }
}

/** The verdict of a check must not depend on how TCP cuts the bytes. */
function inPieces(Check: new () => { accept(bytes: Uint8Array): boolean }): Target {
  return (bytes) => {
    const [whole, check] = [new Check().accept(bytes), new Check()]
    assert.equal(
      bytes.every((byte) => check.accept(Uint8Array.of(byte))),
      whole,
    )
    return whole
  }
}

/** Messages of relays and hole punching. Any error ends only their stream. */
function controlMessage(bytes: Buffer): boolean {
  let fields: Fields
  try {
    fields = decodeFields(bytes)
  } catch {
    return false
  }
  assert.deepEqual(decodeFields(Buffer.from(encodeFields(fields))), fields)
  return true
}

const key = createSecretKey(new Uint8Array(datagram.datagramKeyBytes))

export const fuzz = oneOf(
  roundTrip(decodeAnnouncement, ({ envelope, signed, inline }) =>
    encodeAnnouncement(
      signEnvelope(envelope, () => signatureOf(signed).signature),
      inline,
    ),
  ),
  roundTrip(decodeRequest, encodeRequest),
  roundTrip(datagram.decodeKeyInvitation, datagram.encodeKeyInvitation),
  roundTrip(
    (bytes) => parseTag(bytes.toString()),
    (tag) => Buffer.from(formatTag(tag)),
  ),
  (bytes) => decodeAnswer(bytes) !== undefined,
  (bytes) =>
    datagram.decodeDatagramHeader(bytes) !== undefined && datagram.openDatagram(key, bytes) !== undefined,
  (bytes) => datagram.decodeDatagramContent(bytes) !== undefined,
  inPieces(GreetingCheck),
  inPieces(FrameCheck),
  (bytes) => new FrameUsage().add(bytes, strangerAllowance, 0) === undefined,
  controlMessage,
  (bytes) => datagram.decodeDatagramKey(bytes) !== undefined,
  (bytes) => {
    const download = new ModelDownload({ dimension: 2, stateVectors: 2 })
    download.append(Uint8Array.from(bytes))
    return download.finiteModel() !== undefined
  },
)
