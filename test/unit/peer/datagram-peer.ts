/** A member with a valid datagram key that sends any bytes to its victim. */
import { createSecretKey, type KeyObject } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import type { Connection, Stream } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { decode, encode } from 'it-length-prefixed'
import {
  type DatagramContent,
  decodeKeyInvitation,
  encodeKeyInvitation,
  type KeyInvitation,
  sealDatagram,
} from '../../../src/gossip/datagram.ts'
import { protocolId } from '../../../src/gossip/wire.ts'
import { createHost, type Host } from '../../../src/peer/host/host.ts'
import type { Key } from './loopback.ts'

export class DatagramPeer {
  readonly host: Host
  readonly #socket: Socket
  readonly #key: KeyObject
  readonly #invitation: Promise<KeyInvitation>
  counter = 0

  private constructor(host: Host, socket: Socket, bytes: Uint8Array) {
    this.host = host
    this.#socket = socket
    this.#key = createSecretKey(bytes)
    const { promise, resolve } = Promise.withResolvers<KeyInvitation>()
    this.#invitation = promise
    void host.node.handle(protocolId('datagram'), (stream) => answerWith(stream, bytes, resolve))
  }

  /** Starts the peer and connects it to its victim. It answers the victim's invitation with the key `answer`. */
  static async connect(
    { key }: Pick<Key, 'key'>,
    victim: Pick<Host, 'addresses'>,
    answer: Uint8Array = new Uint8Array(32),
  ): Promise<DatagramPeer> {
    const host = await createHost({ key, listen: [] })
    host.setMembers(() => true)
    const socket = createSocket('udp4')
    socket.bind(0, '127.0.0.1')
    await once(socket, 'listening')
    const peer = new DatagramPeer(host, socket, answer)
    await host.node.dial(victim.addresses().map((address) => multiaddr(address)))
    return peer
  }

  async invited(): Promise<KeyInvitation> {
    return this.#invitation
  }

  /** Returns a valid datagram with the next counter. */
  async sealed(content: DatagramContent, counter = this.counter++): Promise<Uint8Array> {
    const { keyId } = await this.#invitation
    return sealDatagram(this.#key, { keyId, counter }, content)
  }

  async send(content: DatagramContent): Promise<void> {
    await this.sendBytes(await this.sealed(content))
  }

  /** Sends bytes to the victim's socket. */
  async sendBytes(bytes: Uint8Array): Promise<void> {
    const { ports } = await this.#invitation
    await sendBytesTo(this.#socket, ports.ip4, bytes)
  }

  /** Opens a stream for agreeing on keys and writes `frames`. */
  async write(...frames: readonly Uint8Array[]): Promise<Stream> {
    const [connection] = this.host.node.getConnections() as [Connection]
    const stream = await connection.newStream(protocolId('datagram'))
    for (const frame of frames) stream.send(frame)
    return stream
  }

  async invite(change: Partial<KeyInvitation> = {}): Promise<Stream> {
    return this.write(
      encode.single(encodeKeyInvitation({ ...(await this.#invitation), ...change })).subarray(),
    )
  }

  async close(): Promise<void> {
    this.#socket.close()
    await this.host.close()
  }
}

/** Resolves when the operating system has accepted the bytes. */
export async function sendBytesTo(socket: Socket, port: number, bytes: Uint8Array): Promise<void> {
  await new Promise<void>((resolve, reject) =>
    socket.send(bytes, port, '127.0.0.1', (error) => (error ? reject(error) : resolve())),
  )
}

async function answerWith(
  stream: Stream,
  key: Uint8Array,
  onInvited: (invitation: KeyInvitation) => void,
): Promise<void> {
  let invitation: KeyInvitation | undefined
  try {
    for await (const frame of decode(stream)) {
      invitation = decodeKeyInvitation(frame.subarray())
      stream.send(encode.single(key))
    }
  } catch {
    // The victim rejected the key.
  }
  if (invitation !== undefined) onInvited(invitation)
  await stream.close().catch(() => {})
}
