/**
 * Bounds the bytes that wait in all circuits of a relay together. Flow control bounds only each circuit, and their
 * number grows with the square of the members.
 */
import type { Stream } from '@libp2p/interface'
import type { Milliseconds } from '../../messaging/mesh.ts'

/** One direction of a circuit. */
export interface CircuitFlow {
  readonly from: Pick<Stream, 'readBufferLength' | 'readStatus'>
  readonly to: Pick<Stream, 'writeBufferLength' | 'status' | 'abort'>
  /** The connection of `to`. */
  readonly receiver: object
}

const checkMs: Milliseconds = 50

const bytesOf = ({ from, to }: CircuitFlow) => from.readBufferLength + to.writeBufferLength
const totalOf = (flows: readonly CircuitFlow[]) => flows.reduce((sum, flow) => sum + bytesOf(flow), 0)

export class RelayBacklog {
  readonly #maxBytes: number
  readonly #flows = new Set<CircuitFlow>()
  #timer: NodeJS.Timeout | undefined

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Counts the bytes of `flow` until none wait. */
  watch(flow: CircuitFlow): void {
    this.#flows.add(flow)
    this.#timer ??= setInterval(() => this.check(), checkMs).unref()
  }

  /** Closes circuits until the rest fits. The receiver for which most bytes wait loses its circuits first. */
  check(): void {
    for (const flow of this.#flows)
      if (flow.to.status !== 'open' || (bytesOf(flow) === 0 && flow.from.readStatus !== 'paused'))
        this.#flows.delete(flow)
    if (this.#flows.size === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    }
    let excess = totalOf([...this.#flows]) - this.#maxBytes
    if (excess <= 0) return
    const byReceiver = [...Map.groupBy(this.#flows, ({ receiver }) => receiver).values()]
    for (const flow of byReceiver.sort((a, b) => totalOf(b) - totalOf(a)).flat()) {
      if (excess <= 0) return
      excess -= bytesOf(flow)
      flow.to.abort(new Error('the relay has no room for the circuit'))
    }
  }
}
