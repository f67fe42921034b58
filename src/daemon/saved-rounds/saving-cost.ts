/** Decides how long a round must last to be worth saving, from the time that this member's disk has taken. */
import type { Clock, Milliseconds } from '../../messaging/mesh.ts'

/**
 * Saving may add a twentieth to a round.
 *
 * Among four members with 2 million parameters, it adds 18 % to the CPU time of the daemon alone.
 */
const roundPerSaving = 20

/** The syncs of a saved round, whatever its size. */
const fixedMs: Milliseconds = 10

/** A faster disk gains little, because the checksum and the copy into the kernel take CPU time. */
const fastMsPerMegabyte = 2

/** The disk counts as no slower than this. Otherwise one slow sync would decide for a small model. */
const maxMsPerMegabyte = 20

/** A round of this length is too valuable to lose, so a slow disk does not keep it from being saved. */
const valuableRoundMs: Milliseconds = 30_000

/** Only saving measures the disk. So a measurement expires after this multiple of its duration. */
const lifetimePerDuration = 100

/** Returns the length from which a round is worth saving `bytes`. The default is a fast disk. */
export function shortestSavedMs(bytes: number, msPerMegabyte = fastMsPerMegabyte): Milliseconds {
  return roundPerSaving * (fixedMs + (msPerMegabyte * bytes) / 1e6)
}

export class SavingCost {
  readonly #clock: Pick<Clock, 'now'>
  readonly #roundBytes: number
  #measured: { readonly msPerMegabyte: number; readonly expiresAt: Milliseconds } | undefined

  constructor(clock: Pick<Clock, 'now'>, roundBytes: number) {
    this.#clock = clock
    this.#roundBytes = roundBytes
  }

  get shortestSavedMs(): Milliseconds {
    const onFastDisk = shortestSavedMs(this.#roundBytes)
    if (this.#measured === undefined || this.#clock.now() >= this.#measured.expiresAt) return onFastDisk
    const onThisDisk = shortestSavedMs(this.#roundBytes, this.#measured.msPerMegabyte)
    return Math.max(onFastDisk, Math.min(onThisDisk, valuableRoundMs))
  }

  /** Runs `write`, which writes and syncs `bytes`, and takes its pace for that of the disk. */
  async measure(bytes: number, write: () => Promise<void>): Promise<void> {
    const startedAt = this.#clock.now()
    await write()
    if (bytes === 0) return
    const ms = this.#clock.now() - startedAt
    const msPerMegabyte = (ms - fixedMs) / (bytes / 1e6)
    this.#measured = {
      msPerMegabyte: Math.min(maxMsPerMegabyte, msPerMegabyte),
      expiresAt: this.#clock.now() + lifetimePerDuration * ms,
    }
  }
}
