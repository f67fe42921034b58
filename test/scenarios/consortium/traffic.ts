/** The vectors that daemons send each other, measured at their sockets. */
import { packChunk } from '../../../src/gossip/packing.ts'
import type { Milliseconds, Step } from '../../../src/messaging/mesh.ts'
import type { Machine } from '../../virtual/machine.ts'
import type { VirtualSwarm } from '../../virtual/swarm.ts'
import { type Consortium, lastTrainedRound } from './consortium.ts'
import { type RunLog, roundTag } from './run-log.ts'

interface Transfer {
  readonly from: number
  readonly to: number
  readonly atMs: Milliseconds
  readonly copies: number
}

/** The size of the model and the server optimiser's vectors, in copies of the model. */
export const stateCopiesOf = ({ serverOptimiser }: Consortium): number =>
  ({ none: 1, nesterov: 2, adam: 3 })[serverOptimiser ?? 'nesterov']

const endlessStates = 25

/** All amounts are in float32 copies of the model. */
export class Traffic {
  /** The positions that have arrived at a site. */
  readonly positions: { readonly site: number; readonly origin: number; readonly round: Step }[] = []
  /** The updates that honest trainers have pulled from each other, with the time from reveal to arrival. */
  readonly deliveries: {
    readonly site: number
    readonly origin: number
    readonly round: Step
    readonly ms: Milliseconds
  }[] = []
  readonly #transfers: Transfer[] = []
  readonly #listeners = new Set<(transfer: Transfer) => void>()
  readonly #log: RunLog
  readonly #modelBytes: number

  constructor({ network, machines }: VirtualSwarm, log: RunLog) {
    this.#log = log
    this.#modelBytes = 4 * log.consortium.dimension
    network.onBulk = (from, to, bytes) => {
      const transfer = {
        from: machines.indexOf(from as Machine),
        to: machines.indexOf(to as Machine),
        atMs: log.clock.now(),
        copies: bytes / this.#modelBytes,
      }
      this.#transfers.push(transfer)
      for (const listener of this.#listeners) listener(transfer)
    }
  }

  noteDelivery(site: number, origin: number, round: Step): void {
    const log = this.#log
    if (log.trainers.includes(site) && log.trainers.includes(origin))
      this.deliveries.push({
        site,
        origin,
        round,
        ms: log.clock.now() - Number(log.revealedAt(origin, round)),
      })
  }

  copies(direction: 'from' | 'to', site: number, fromMs: Milliseconds, untilMs: Milliseconds): number {
    return this.#transfers
      .filter((one) => one[direction] === site && one.atMs >= fromMs && one.atMs <= untilMs)
      .reduce((sum, { copies }) => sum + copies, 0)
  }

  /** Returns how many bytes `origin` has sent to `rival` for each byte to an honest site that awaited its update. */
  shareOf(rival: number, origin: number): number {
    let [taken, awaited] = [0, 0]
    for (const { site, round, ms } of this.deliveries.filter((one) => one.origin === origin)) {
      const fromMs = Number(this.#log.revealedAt(origin, round))
      for (const { from, to, atMs, copies } of this.#transfers) {
        if (from !== origin || atMs < fromMs || atMs > fromMs + ms) continue
        if (to === rival) taken += copies
        if (to === site) awaited += copies
      }
    }
    return taken / awaited
  }

  /** What a site receives in an undisturbed round: a compressed update from every other. Early ones compress less. */
  usualPerRound(): number {
    const log = this.#log
    // After all scripts have stopped, the updates are zeros.
    const rounds = [...log.beginnings.keys()].filter((round) => round <= lastTrainedRound(log.consortium))
    const updates = rounds.flatMap((round) =>
      log.trainers.flatMap((site) => log.message(site, roundTag(round, 'update')) ?? []),
    )
    // A whole model in place of an update must not raise the allowance.
    const usualLength = updates.map(({ payload }) => payload.length).sort((a, b) => a - b)[
      updates.length >> 1
    ]
    const usual = updates.filter(({ payload }) => payload.length === usualLength)
    const bytes = usual.reduce((sum, { payload }) => sum + packChunk(payload).length, 0) / usual.length
    return ((log.peers.length - 1) * bytes) / this.#modelBytes
  }

  /** Rejects long before endless downloads have used minutes of CPU time. */
  async failIfEndless(): Promise<never> {
    const { consortium, trainers } = this.#log
    const copies = consortium.isLarge ? endlessStates * stateCopiesOf(consortium) : Number.POSITIVE_INFINITY
    const site = await Promise.race(trainers.map((site) => this.untilReceived(site, copies).then(() => site)))
    throw new Error(`endless downloads: m${site} has received ${copies} copies of the model`)
  }

  /** Resolves when `site` has received that many further copies. */
  untilReceived(site: number, copies: number): Promise<void> {
    let missing = copies
    return new Promise((resolve) => {
      const count = (transfer: Transfer) => {
        if (transfer.to === site) missing -= transfer.copies
        if (missing > 0) return
        this.#listeners.delete(count)
        resolve()
      }
      this.#listeners.add(count)
    })
  }
}
