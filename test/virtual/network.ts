/** TCP and Unix sockets in virtual time. A packet takes 2 to 6 ms, and is sent again while its link is down. */
import { EventEmitter } from 'node:events'
import { nextTick } from 'node:process'
import { Duplex } from 'node:stream'
import { type Host, systemError, type VirtualProcess, VirtualTimer } from './process.ts'

const retransmitMs = 200

/** On a limited link, the sockets of a host take turns with pieces of this size. */
const segmentBytes = 4_096

/**
 * Pings, notes and announcements are shorter writes. Beside a large model, they are negligible. So are gossipsub's lists of
 * message ids, which reach 3 kB among eight members. But on a limited link, a download's window can be as small as those.
 */
const minBulkBytes = { limited: 2_048, unlimited: 4_096 }

/** The path of a Unix socket, a port, or the options of `connect` and `listen`. */
export type Address = string | number | { readonly host?: string; readonly port?: number }

export class VirtualNetwork {
  readonly hosts = new Map<string, Host>()
  readonly servers = new Map<string, VirtualServer>()
  /** Each set of hosts is cut off from all other hosts. */
  readonly partitions = new Set<ReadonlySet<Host>>()
  lastPort = 10_000
  /** Depends on the time and size of every packet. Two runs with the same fingerprint had the same traffic. */
  fingerprint = 0
  /** The upload rate of each host, which all its sockets share. */
  bytesPerMs = Number.POSITIVE_INFINITY
  /** Whether `bytesPerMs` is also the download rate of each host. */
  limitsDownloads = false
  /** The hosts whose own link has no limit. */
  readonly fastHosts = new Set<Host>()
  /** Called when bytes of long writes arrive at another host. */
  onBulk: (from: Host, to: Host, bytes: number) => void = () => {}
  readonly sockets = new Set<VirtualSocket>()
  readonly #busyUntilMs = { up: new Map<Host, number>(), down: new Map<Host, number>() }

  /** Calls `onSent` when `bytes` have left the host of `process`, after those that are waiting already. */
  upload(process: VirtualProcess, to: Host, bytes: number, onSent: () => void): void {
    const { host, clock } = process
    const occupy = (links: Map<Host, number>, owner: Host) => {
      if (this.fastHosts.has(owner)) return clock.now()
      const untilMs = Math.max(clock.now(), links.get(owner) ?? 0) + bytes / this.bytesPerMs
      links.set(owner, untilMs)
      return untilMs
    }
    const { up, down } = this.#busyUntilMs
    const sentAtMs = Math.max(occupy(up, host), this.limitsDownloads ? occupy(down, to) : 0)
    if (bytes === segmentBytes) host.idleTime?.stayAwake()
    process.after(sentAtMs - clock.now(), onSent)
  }

  /** Resets all connections to `host`. */
  resetConnections(host: Host): void {
    for (const socket of this.sockets) if (socket.remoteAddress === host.ip) socket.fail('ECONNRESET')
  }

  reaches(from: Host, to: Host): boolean {
    return to.isPowered && [...this.partitions].every((side) => side.has(from) === side.has(to))
  }

  connect(process: VirtualProcess, address: Exclude<Address, number>): VirtualSocket {
    const isUnix = typeof address === 'string'
    const name = isUnix ? address : `${address.host}:${address.port}`
    const host = isUnix ? process.host : this.hosts.get(address.host ?? '')
    const socket = new VirtualSocket(this, process, host ?? process.host, isUnix ? 0 : (address.port ?? 0))
    socket.send(() => {
      const server = this.servers.get(name)
      if (server === undefined) return socket.fail('ECONNREFUSED')
      const from = isUnix ? server.process.host : process.host
      const accepted = new VirtualSocket(this, server.process, from, ++this.lastPort)
      accepted.other = socket
      socket.other = accepted
      accepted.send(() => process.enter(() => socket.destroyed || socket.emit('connect')))
      server.process.enter(() => server.emit('connection', accepted))
    })
    return socket
  }
}

export class VirtualServer extends EventEmitter {
  readonly process: VirtualProcess
  listening = false
  readonly #network: VirtualNetwork
  #port = 0
  #name = ''

  constructor(network: VirtualNetwork, process: VirtualProcess) {
    super()
    this.#network = network
    this.process = process
  }

  listen(address: Address, onListening?: unknown): this {
    const { process } = this
    this.#port = (typeof address === 'object' && address.port) || ++this.#network.lastPort
    this.#name = typeof address === 'string' ? address : `${process.host.ip}:${this.#port}`
    this.#network.servers.set(this.#name, this)
    this.listening = true
    process.resources.add(() => this.close())
    if (typeof onListening === 'function') this.once('listening', () => onListening())
    process.after(0, () => this.emit('listening'))
    return this
  }

  address(): { address: string; port: number } {
    return { address: this.process.host.ip, port: this.#port }
  }

  close(onClose = () => {}): void {
    if (this.listening) this.#network.servers.delete(this.#name)
    this.listening = false
    this.once('close', onClose)
    this.process.after(0, () => this.emit('close'))
  }
}

class VirtualSocket extends Duplex {
  readonly remoteAddress: string
  readonly remotePort: number
  other: VirtualSocket | undefined
  readonly #network: VirtualNetwork
  readonly #process: VirtualProcess
  readonly #remote: Host
  /** What happens at the other end when each packet in flight arrives. */
  readonly #packets: (() => void)[] = []
  /** The content of the last packet, which later writes join until it arrives. */
  #chunks: Buffer[] = []
  /** The bytes of short writes that have not arrived yet. */
  #shortBytes = 0
  #idle: VirtualTimer | undefined

  constructor(network: VirtualNetwork, process: VirtualProcess, remote: Host, remotePort: number) {
    super({ allowHalfOpen: false })
    this.#network = network
    this.#process = process
    this.#remote = remote
    this.remoteAddress = remote.ip
    this.remotePort = remotePort
    process.resources.add(this.#reset)
    network.sockets.add(this)
  }

  send(arrive: () => void): void {
    const { clock, host, random } = this.#process
    const transmit = () => {
      if (this.#network.reaches(host, this.#remote)) for (const packet of this.#packets.splice(0)) packet()
      else if (!this.#isClosed) clock.after(retransmitMs, transmit)
    }
    if (host.isPowered && this.#packets.push(arrive) === 1) clock.after(2 + 4 * random.uniform(), transmit)
  }

  fail(code: string): void {
    // A process that wakes up gets all missed events at once. Node.js would settle promises between them, and libp2p
    // relies on that: it removes the listeners of an aborted dial first, and destroys its socket in a promise.
    this.#process.after(1, () => nextTick(() => this.destroy(systemError(code, this.remoteAddress))))
  }

  setTimeout(ms: number, onTimeout?: () => void): this {
    this.#idle?.close()
    this.#idle = ms > 0 ? new VirtualTimer(this.#process, ms, () => this.emit('timeout')) : undefined
    return onTimeout === undefined ? this : this.once('timeout', onTimeout)
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  resetAndDestroy(): void {
    this.destroy()
  }

  override _read(): void {}

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    this._writev([{ chunk }], done)
  }

  /** Only a limited link lets writes queue up. */
  override _writev(writes: { chunk: Buffer }[], done: () => void): void {
    const isLimited = Number.isFinite(this.#network.bytesPerMs)
    const minBytes = minBulkBytes[isLimited ? 'limited' : 'unlimited']
    for (const { chunk } of writes) if (chunk.length < minBytes) this.#shortBytes += chunk.length
    const bytes = Buffer.concat(writes.map(({ chunk }) => chunk))
    if (isLimited) this.#upload(bytes, done)
    else {
      this.#addToPacket(bytes)
      done()
    }
  }

  #upload(bytes: Buffer, done: () => void): void {
    const segment = bytes.subarray(0, segmentBytes)
    this.#network.upload(this.#process, this.#remote, segment.length, () => {
      if (this.destroyed) return done()
      this.#addToPacket(segment)
      if (bytes.length > segmentBytes) this.#upload(bytes.subarray(segmentBytes), done)
      else done()
    })
  }

  #addToPacket(chunk: Buffer): void {
    if (this.#chunks.push(chunk) === 1) this.send(() => this.#deliver(Buffer.concat(this.#chunks.splice(0))))
  }

  override _final(done: () => void): void {
    this.send(() => this.#deliver(null))
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#idle?.close()
    this.#network.sockets.delete(this)
    this.#process.resources.delete(this.#reset)
    this.#reset()
    done(error)
  }

  get #isClosed(): boolean {
    return this.destroyed || this.#process.hasEnded
  }

  readonly #reset = () => {
    if (!this.writableFinished) this.send(() => this.other?.fail('ECONNRESET'))
  }

  /** @param bytes null at the end of the stream */
  #deliver(bytes: Buffer | null): void {
    const { other } = this
    const network = this.#network
    // A status on the control socket contains the id and the memory of the real process.
    const size = this.#remote === this.#process.host ? 0 : (bytes?.length ?? 0)
    network.fingerprint = (31 * network.fingerprint + 1000 * this.#process.clock.now() + size) | 0
    const bulkBytes = size - this.#shortBytes
    this.#shortBytes = Math.max(0, -bulkBytes)
    if (other === undefined || other.#isClosed) this.fail('ECONNRESET')
    else
      other.#process.enter(() => {
        other.#idle?.refresh()
        if (bulkBytes > 0) network.onBulk(this.#process.host, this.#remote, bulkBytes)
        other.push(bytes)
      })
  }
}
