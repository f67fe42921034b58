/** Estimates how long a round takes, from the times of a peer's points. */
import type { PlottedPoint } from '../status/run-content.ts'

/**
 * Returns the mean duration of a round, or undefined if none was measured. It leaves out the time between two points
 * if training paused in it, and the time before the first round's end, which includes the wait for members.
 *
 * @param points the points of one peer, sorted by step
 * @param pausesMs moments at which the peer did not train, in milliseconds since 1970
 */
export function meanRoundMs(
  points: readonly Pick<PlottedPoint, 'step' | 'timeMs'>[],
  pausesMs: readonly number[],
): number | undefined {
  let [rounds, totalMs] = [0, 0]
  for (const [i, from] of points.entries()) {
    const to = points[i + 1]
    if (to === undefined || from.step === 0) continue
    const [earlierMs, laterMs] = [Math.min(from.timeMs, to.timeMs), Math.max(from.timeMs, to.timeMs)]
    if (pausesMs.some((ms) => earlierMs <= ms && ms < laterMs)) continue
    rounds += to.step - from.step
    totalMs += to.timeMs - from.timeMs
  }
  return rounds > 0 && totalMs > 0 ? totalMs / rounds : undefined
}
