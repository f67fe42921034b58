/** Works around a defect of libp2p that closes all connections: docs/upstream/libp2p-clock-set-back.md. */
import type { Libp2p } from '@libp2p/interface'

/**
 * libp2p derives its ping timeout from a moving average. This function makes that average use the monotonic clock, so
 * that setting the system time back cannot distort the timeout.
 */
export function averagePingsMonotonically(node: Libp2p): void {
  const average: { push(ms: number, atMs?: number): void } = Reflect.get(node, 'components').connectionMonitor
    .timeout.next
  const push = average.push.bind(average)
  average.push = (ms) => push(ms, performance.now())
}
