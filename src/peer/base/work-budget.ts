/**
 * Limits the processor time that other peers can take from this peer's main thread. It measures the time spent on each
 * socket read, so it also covers kinds of traffic that have no limit of their own.
 *
 * The time is charged to an account. Each member has its own. A stranger's time is charged both to its IP address and
 * to an account that all strangers share. Accounts refill steadily in own time (own-time.ts), and members earn extra time with useful
 * traffic.
 *
 * While a sender's account is overdrawn, this peer stops reading from that sender, and TCP slows the sender down. No
 * message is lost, and nobody is blamed.
 *
 * Quiet addresses, which have used little time so far, are served before other strangers. So a new peer can join while
 * strangers at other addresses send a flood.
 */
import { BlockList } from 'node:net'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import {
  maxReadCostMs,
  maxWorkCreditMs,
  minCostPerMebibyteMs,
  quietAddressAllowance,
  workPerMebibyteMs,
  workPerMessageMs,
  workPerSocketMs,
} from '../limits/cpu-time.ts'
import { ownTimeMs, threadTimeMs } from './own-time.ts'

/**
 * A budget of this peer's processor time, for handling the traffic of one sender or group of senders. Work is
 * subtracted from the balance, and the balance refills at a steady rate.
 */
export class WorkAccount {
  readonly #share: number
  readonly #maxCreditMs: Milliseconds
  #balanceMs: Milliseconds
  #since: Milliseconds = 0

  /** @param share the rate at which the account refills. With 0.1, it gains 100 ms per second */
  constructor(share: number, maxCreditMs = maxWorkCreditMs) {
    this.#share = share
    this.#maxCreditMs = maxCreditMs
    this.#balanceMs = maxCreditMs
  }

  /** Adds `ms`, which is negative for a cost. Returns the balance. */
  add(ms: Milliseconds, now: Milliseconds): Milliseconds {
    const grown = Math.min(this.#maxCreditMs, this.#balanceMs + (now - this.#since) * this.#share)
    this.#balanceMs = Math.min(this.#maxCreditMs, grown + ms)
    this.#since = now
    return this.#balanceMs
  }

  /** How long the account stays overdrawn. */
  waitMs(now: Milliseconds): Milliseconds {
    return Math.max(0, -this.add(0, now) / this.#share)
  }

  isFull(now: Milliseconds): boolean {
    return this.add(0, now) === this.#maxCreditMs
  }
}

interface AddressAccounts {
  readonly own: WorkAccount
  /**
   * A small budget of processor time. An IP address that has not used up this budget gets priority over busier
   * addresses.
   */
  readonly quiet: WorkAccount
}

/**
 * This peer charges accounts for the processor time that it spends on a sender's data. These are one sender's accounts.
 *
 * A member has a single account. A stranger has several, because there is a limit for its IP address and a limit for
 * all strangers together.
 */
interface Payers {
  /** While any of these accounts is overdrawn, this peer stops reading from the sender. */
  readonly enforced: readonly WorkAccount[]
  /**
   * Further accounts that pay for the sender's processor time. An empty account in this list does not throttle the
   * sender.
   */
  readonly unenforced?: readonly WorkAccount[]
}

function pay({ enforced, unenforced = [] }: Payers, costMs: Milliseconds, now: Milliseconds): void {
  for (const account of [...enforced, ...unenforced]) account.add(-costMs, now)
}

function waitMsOf({ enforced }: Payers, now: Milliseconds): Milliseconds {
  return Math.max(...enforced.map((account) => account.waitMs(now)))
}

/**
 * A source of incoming bytes whose processing time is measured: a socket or a relayed connection. A relayed connection
 * has no `remoteAddress`.
 */
export interface MeteredInput {
  readonly remoteAddress?: string | undefined
  readonly destroyed: boolean
  pause(): void
  resume(): void
  prependListener(event: 'data', listener: (data: { readonly byteLength: number }) => void): void
}

/**
 * How often a paused socket is checked. A socket is paused while its sender has no processor time left, and the sender
 * can earn more at any moment.
 */
const recheckMs: Milliseconds = 50

export class WorkBudget {
  /**
   * The `blockList` option for `net.createServer`. It refuses an IP address that has exceeded its work budget, before
   * Node.js and libp2p create any object for the socket.
   */
  readonly blockList = Object.assign(new BlockList(), {
    check: (address: unknown) => !this.admit(String(address)),
  })
  readonly #share: number
  readonly #isMember: (peer: PeerId) => boolean
  readonly #members = new Map<PeerId, WorkAccount>()
  /**
   * The latest IP address of each member. It is remembered so that the member can reconnect even while non-members at
   * other addresses flood this peer.
   */
  readonly #memberAddresses = new Map<PeerId, string>()
  /**
   * Tracks how much processor time strangers may still use, by IP address. Least recently used addresses come first.
   */
  readonly #addresses = new Map<string, AddressAccounts>()
  readonly #strangers: WorkAccount
  readonly #quietStrangers: WorkAccount
  /**
   * The measurement in progress, if this peer is handling bytes from a socket right now.
   *
   * The measured processor time is normally charged to the sender of the bytes. If the bytes turn out to contain a new
   * message, `rewardAll` sets `isFree`, and the measured time is not charged.
   */
  #measurement: { isFree: boolean } | undefined

  constructor(workPerSecondMs: Milliseconds, isMember: (peer: PeerId) => boolean) {
    this.#share = workPerSecondMs / 1_000
    this.#isMember = isMember
    this.#strangers = new WorkAccount(this.#share)
    this.#quietStrangers = new WorkAccount(this.#share)
  }

  /** The latest IP address of each current member. */
  memberAddresses(): Record<PeerId, string> {
    return Object.fromEntries(this.#memberAddresses.entries().filter(([peer]) => this.#isMember(peer)))
  }

  /** After a restart, restores the members' IP addresses from a saved result of `memberAddresses()`. */
  expectMembersAt(addresses: Readonly<Record<PeerId, string>>): void {
    for (const [peer, address] of Object.entries(addresses)) this.#memberAddresses.set(peer, address)
  }

  /**
   * Returns true if this IP address may open another socket, because its budget of processor time is not overdrawn.
   * Each accepted socket costs `workPerSocketMs` of this budget.
   */
  admit(address: string): boolean {
    const now = ownTimeMs()
    const isKnown = this.#addresses.has(address) || this.#hasMemberAt(address)
    // A refused address must take no memory.
    if (!isKnown && this.#quietStrangers.waitMs(now) > 0) return false
    const payers = this.#payersOf(address, now)
    if (waitMsOf(payers, now) > 0) return false
    pay(payers, workPerSocketMs, now)
    return true
  }

  /**
   * Starts measuring the time spent on reads from `socket`. `peerOf` returns the remote peer's id once the handshake
   * has authenticated it.
   */
  watch(socket: MeteredInput, peerOf: () => PeerId | undefined): void {
    const { remoteAddress = '' } = socket
    let timer: NodeJS.Timeout | undefined
    const charge = (costMs: Milliseconds) => {
      const now = ownTimeMs()
      const payers = this.#payersOf(remoteAddress, now, peerOf())
      pay(payers, costMs, now)
      const waitMs = waitMsOf(payers, now)
      clearTimeout(timer)
      if (waitMs > 0 && !socket.destroyed) {
        socket.pause()
        timer = setTimeout(charge, Math.min(waitMs, recheckMs), 0).unref()
      } else if (timer !== undefined) {
        timer = undefined
        socket.resume()
      }
    }
    socket.prependListener('data', ({ byteLength }) =>
      this.#measure((costMs) => charge(Math.max(costMs, (byteLength / 2 ** 20) * minCostPerMebibyteMs))),
    )
    // The first message of the handshake can have arrived already.
    this.#measure(charge)
  }

  /**
   * Raises the processor time that this peer allows for a member's traffic, in proportion to `bytes`.
   *
   * Call this method for useful bytes that were sent to the member or received from it, so that large honest transfers
   * are not throttled. For needless bytes, pass a negative number, which lowers the allowed time.
   */
  reward(peer: PeerId, bytes: number): void {
    this.grant(peer, (bytes / 2 ** 20) * workPerMebibyteMs)
  }

  /** Raises the processor time that this peer allows for a member's traffic by `ms`. */
  grant(peer: PeerId, ms: Milliseconds): void {
    this.#members.get(peer)?.add(ms, ownTimeMs())
  }

  /**
   * Adds processor time to the budget of every member. Call this method for each new message that this peer receives or
   * publishes. Any member may now relay, request or serve the message, and should not be throttled for that.
   *
   * In addition, the time for handling this message is not taken from its sender's budget. A new message can set off
   * training work, which is not the sender's cost.
   *
   * @param inlineBytes the size of the payload, if it travels inside its announcement
   */
  rewardAll(inlineBytes = 0): void {
    const now = ownTimeMs()
    const ms = workPerMessageMs + (inlineBytes / 2 ** 20) * workPerMebibyteMs
    for (const account of this.#members.values()) account.add(ms, now)
    if (this.#measurement !== undefined) this.#measurement.isFree = true
  }

  /**
   * Measures the processor time from now until the running event-loop callback and all its microtasks have finished.
   * Then calls `charge` with that time. Does nothing if a measurement is already in progress.
   */
  #measure(charge: (costMs: Milliseconds) => void): void {
    if (this.#measurement !== undefined) return
    const measurement = { isFree: false }
    this.#measurement = measurement
    const start = threadTimeMs()
    const end = () => {
      this.#measurement = undefined
      charge(measurement.isFree ? 0 : Math.min(maxReadCostMs, threadTimeMs() - start))
    }
    // A tick that a microtask schedules runs when no microtask is left.
    queueMicrotask(() => process.nextTick(end))
  }

  #payersOf(address: string, now: Milliseconds, peer?: PeerId): Payers {
    if (peer !== undefined && this.#isMember(peer)) {
      const account = this.#members.get(peer) ?? new WorkAccount(this.#share)
      this.#members.set(peer, account)
      if (address !== '') this.#memberAddresses.set(peer, address)
      return { enforced: [account] }
    }
    const { own, quiet } = this.#accountsAt(address, now)
    if (this.#hasMemberAt(address)) return { enforced: [own] }
    if (quiet.waitMs(now) > 0) return { enforced: [own, this.#strangers] }
    return { enforced: [own, this.#quietStrangers], unenforced: [quiet, this.#strangers] }
  }

  #accountsAt(address: string, now: Milliseconds): AddressAccounts {
    const accounts = this.#addresses.get(address) ?? {
      // One address gets half the share of all, so that it cannot keep other addresses out.
      own: new WorkAccount(this.#share / 2),
      quiet: new WorkAccount(quietAddressAllowance.perSecond / 1_000, quietAddressAllowance.atOnce),
    }
    this.#addresses.delete(address)
    this.#forgetFullAccounts(now)
    this.#addresses.set(address, accounts)
    return accounts
  }

  #hasMemberAt(address: string): boolean {
    return this.#memberAddresses.values().some((known) => known === address)
  }

  #forgetFullAccounts(now: Milliseconds): void {
    for (const [address, { own, quiet }] of this.#addresses) {
      if (!own.isFull(now) || !quiet.isFull(now)) return
      this.#addresses.delete(address)
    }
  }
}

/**
 * Wraps a handler for datagrams, which anybody can send. The wrapper drops datagrams whenever `handle` has used more
 * than the fraction `share` of the thread's time.
 */
export function dropBeyondShare<Args extends unknown[]>(share: number, handle: (...args: Args) => void) {
  const account = new WorkAccount(share)
  return (...args: Args): void => {
    const start = ownTimeMs()
    if (account.waitMs(start) > 0) return
    handle(...args)
    const end = ownTimeMs()
    account.add(start - end, end)
  }
}
