/** Works around a defect of libp2p that closes all connections: docs/upstream/libp2p-clock-set-back.md. */
import type { Libp2p } from '@libp2p/interface'

/** Makes the moving average behind the timeout of pings use the monotonic clock instead of the calendar clock. */
export function averagePingsMonotonically(node: Libp2p): void {
  const average: { push(ms: number, atMs?: number): void } = Reflect.get(node, 'components').connectionMonitor
    .timeout.next
  const push = average.push.bind(average)
  average.push = (ms) => push(ms, performance.now())
}
