/** A state directory. A write renames a new file, and then syncs the directory. A crash can come at any point. */

import type { Reservation } from '../../../../src/daemon/state/reservation.ts'
import type { ProvenChange } from '../../../../src/peer/membership/roster-change.ts'
import type { World } from './world.ts'

export interface Files {
  readonly reserved: Reservation
  readonly model: { readonly step: number; readonly theta: number }
  readonly changes: readonly ProvenChange[]
}

export class Disk {
  /** The files that a process reads. */
  files: Files = { reserved: { floor: 0, changes: 0 }, model: { step: 0, theta: 0 }, changes: [] }
  /** The files that survive a power cut for certain. */
  synced = this.files
  readonly #world: World
  #crashes = 0
  #busyUntil = 0

  constructor(world: World) {
    this.#world = world
  }

  /** Writes end in the order in which they began. */
  write(file: Partial<Files>, onDone: () => void = () => {}): void {
    const { timers, omission } = this.#world
    const crashes = this.#crashes
    const next = (run: () => void) => {
      this.#busyUntil = Math.max(this.#busyUntil, timers.now) + 0.5 + 4 * this.#world.chance()
      timers.after(this.#busyUntil - timers.now, () => crashes === this.#crashes && run())
    }
    next(() => {
      this.files = { ...this.files, ...file }
    })
    next(() => {
      if (omission !== 'rename') this.synced = this.files
      onDone()
    })
  }

  /** Ends the writes that are under way. A power cut may also undo each rename that is not synced. */
  crash(isPowerCut: boolean): void {
    this.#crashes++
    if (!isPowerCut) return
    const survivor = <Name extends keyof Files>(name: Name) => {
      if (this.files[name] === this.synced[name] || this.#world.chance() < 0.5) return this.files[name]
      this.#world.counts.lostWrites++
      return this.synced[name]
    }
    this.restore({ reserved: survivor('reserved'), model: survivor('model'), changes: survivor('changes') })
  }

  restore(files: Files): void {
    this.files = files
    this.synced = files
  }
}
