/**
 * Limits the garbage that the messages of a large swarm or model leave in the heap. They live for a whole round, so V8
 * lets the young generation grow to 128 MB. Its limit is fixed when the process starts, so this module stops the growth
 * instead.
 */
import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

export const maxYoungBytes = 2 ** 25

const usualGrowthFactor = 2

/** The old generation may grow by this much between two full collections, which also free its dead objects' buffers. */
const oldGrowthPercent = 20

const youngGenerationBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0

/** Returns the function that lifts the limit. With a large model, V8 would begin one full collection after another. */
export function limitOldGeneration(): () => void {
  setFlagsFromString(`--heap-growing-percent=${oldGrowthPercent}`)
  // With 0, V8 chooses.
  return () => setFlagsFromString('--heap-growing-percent=0')
}

/**
 * Returns the function that lifts the limit. While V8 marks objects for a full collection, it lets the young generation
 * overflow any limit, until that collection ends.
 */
export function limitYoungGeneration(): () => void {
  let factor = usualGrowthFactor
  const setFactor = (next: number) => {
    if (next !== factor) setFlagsFromString(`--semi-space-growth-factor=${next}`)
    factor = next
  }
  // V8 shrinks the space in quiet times. It must then grow again, because a tiny one makes collections very frequent.
  const adjust = () => setFactor(youngGenerationBytes() < maxYoungBytes ? usualGrowthFactor : 1)
  const observer = new PerformanceObserver(adjust)
  observer.observe({ entryTypes: ['gc'] })
  adjust()
  return () => {
    observer.disconnect()
    setFactor(usualGrowthFactor)
  }
}
