/**
 * Tests of simulated runs that can be reproduced. A failing test prints `SEED=...` and the last lines of its
 * traces. To run it again with the same deliveries, set that variable: `SEED=7 npx node --test
 * test/unit/lab/simulator/links.test.ts`.
 */
import { relative } from 'node:path'
import { test } from 'node:test'
import { tailLength } from '../../../../src/lab/simulator/trace.ts'
import type { SimWorld } from '../../../../src/lab/simulator/world.ts'

export interface Seeded {
  readonly seed: number
  /** Registers a world. If the test fails, its error shows the last lines of the world's trace. */
  watch<W extends SimWorld>(world: W): W
  /** Collects the trace of a run whose world the test cannot access, for the same purpose. */
  readonly onTrace: (line: string) => void
}

/** For helpers that create a world outside a test. */
export const unwatched: Seeded['watch'] = (world) => world

/** The seeds 1 to `count`. */
export function seedsUpTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => i + 1)
}

/**
 * Runs a test for each of `seeds`, or only for `SEED` if the environment sets it. Other sources of randomness, such
 * as fast-check, must use this seed too.
 */
export function seeded(
  title: string,
  body: (seeded: Seeded) => Promise<void> | void,
  { seeds = [1] }: { readonly seeds?: readonly number[] } = {},
): void {
  test(title, async () => {
    for (const seed of seedsIn(process.env, seeds)) await runUnderSeed(seed, body)
  })
}

const most = 0xffffffff

/**
 * Returns `SEED` if it is set, otherwise the seeds of the test.
 *
 * @throws if `SEED` is invalid: the test would otherwise run under the seed NaN
 */
export function seedsIn(
  environment: Readonly<Record<string, string | undefined>>,
  seeds: readonly number[],
): readonly number[] {
  const { SEED } = environment
  if (SEED === undefined) return seeds
  if (!/^\d{1,10}$/.test(SEED) || Number(SEED) > most)
    throw new RangeError(`SEED is "${SEED}" and must be a whole number from 0 to ${most}`)
  return [Number(SEED)]
}

/** Runs `body`. If it fails, the error names the seed and shows the last deliveries. */
export async function runUnderSeed(
  seed: number,
  body: (seeded: Seeded) => Promise<void> | void,
): Promise<void> {
  const worlds: SimWorld[] = []
  const lines: string[] = []
  const watch: Seeded['watch'] = (world) => {
    worlds.push(world)
    return world
  }
  const onTrace: Seeded['onTrace'] = (line) => {
    lines.push(line)
    if (lines.length > tailLength) lines.shift()
  }
  try {
    await body({ seed, watch, onTrace })
  } catch (error) {
    const deliveries = lines.length === 0 ? [] : ['the last deliveries:', ...lines]
    const reason = error instanceof Error ? error.message : String(error)
    // A new error is necessary: test reports show the message with which an error was created.
    const replay = `to repeat it: SEED=${seed} npx node --test ${relative('.', process.argv[1] ?? '')}`
    throw new Error([reason, replay, ...tails(worlds), ...deliveries].join('\n'), { cause: error })
  }
}

function tails(worlds: readonly SimWorld[]): string[] {
  return worlds.flatMap(({ trace }) => [
    `the last of ${trace.deliveries} deliveries, trace ${trace.hash}:`,
    ...trace.tail(),
  ])
}
