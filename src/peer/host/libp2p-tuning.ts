/** Removes work that libp2p repeats for every message or stream. */
import { createSecretKey, type KeyObject } from 'node:crypto'
import type {
  ComponentLogger,
  Connection,
  ConnectionEncrypter,
  Logger,
  MessageStream,
} from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import {
  decryptWithoutCopy,
  replaceLengthDecoder,
  replaceSendData,
  socketOf,
  transportOf,
  wrapCiphers,
} from '../base/internals.ts'
import { pieceBytes } from '../limits/pulls.ts'
import { transportFor } from '../network/addresses.ts'

/** libp2p's encryption (Noise) uses `node:crypto` for messages of at least this size, otherwise WebAssembly. */
const nodeCipherBytes = 1_200

/**
 * Speeds up libp2p's encryption (Noise) by caching its keys as `KeyObject`s. If a key is passed to `node:crypto` as
 * plain bytes, Node.js 24 runs a slow type check for every message.
 */
export function reuseKeyObjects(noise: ConnectionEncrypter): void {
  const objects = new WeakMap<Uint8Array, KeyObject>()
  wrapCiphers(noise, (cipher) => (data, nonce, ad, key, to) => {
    if (data.byteLength < nodeCipherBytes || !(key instanceof Uint8Array))
      return cipher(data, nonce, ad, key, to)
    const object = objects.get(key) ?? createSecretKey(key)
    objects.set(key, object)
    return cipher(data, nonce, ad, object, to)
  })
}

const noiseLengthBytes = 2

/** Removes a copy and an exception from the path of each message that Noise receives on `secured`. */
export function speedUpDecryption(secured: MessageStream): void {
  decryptWithoutCopy(secured, nodeCipherBytes)
  // Noise throws an error, with a stack trace, whenever it has read all received bytes. Any length makes it wait too.
  replaceLengthDecoder(secured, (received) =>
    received.byteLength < noiseLengthBytes ? 0 : (received.get(0) << 8) | received.get(1),
  )
}

/** Small writes to a socket are batched. The batch is sent early once it has this many bytes. */
const batchBytes = 4096

/**
 * Makes `connection` write a large message in one system call, and batch the small messages of one event loop turn. By
 * default, libp2p spends a separate call and packet on each length prefix, header and authentication tag.
 */
export function batchWrites(connection: Connection): void {
  const socket = socketOf(transportOf(connection))
  if (socket === undefined || transportFor(connection.remoteAddr) !== 'tcp') return
  const sendData = (data: Uint8ArrayList): SendResult => {
    let sentBytes = 0
    if (socket.writableCorked === 0) {
      socket.cork()
      process.nextTick(() => socket.uncork())
    }
    // Joining a short message costs less than passing each of its parts through the socket's queue.
    for (const piece of data.byteLength < batchBytes ? [data.subarray()] : data) {
      socket.write(piece)
      sentBytes += piece.byteLength
      // The rest waits in the connection, whose backlog is limited.
      if (sentBytes > pieceBytes) break
    }
    if (socket.writableLength >= batchBytes) socket.uncork()
    return { sentBytes, canSendMore: socket.writableLength < socket.writableHighWaterMark }
  }
  replaceSendData(connection, sendData)
}

const nothing = () => {}
const silent: Logger = Object.assign(() => {}, {
  enabled: false,
  error: nothing,
  trace: nothing,
  newScope: () => silent,
})

/**
 * Options that give libp2p one shared silent logger, unless `DEBUG` is set. By default, libp2p creates three loggers
 * for each stream, even if they print nothing.
 */
export const quietLogging: { readonly logger?: ComponentLogger } = process.env.DEBUG
  ? {}
  : { logger: { forComponent: () => silent } }
