/**
 * A file in the state directory, which says that the script has left its loop and run on to its end. It would do the
 * same in a run alone, and save that run's model over the swarm's.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export class LeftMark {
  readonly #path: string | undefined
  #isSet: boolean

  constructor(state: string | undefined) {
    this.#path = state && join(state, 'script-left')
    this.#isSet = this.#path !== undefined && existsSync(this.#path)
  }

  get isSet(): boolean {
    return this.#isSet
  }

  set(isSet: boolean): void {
    const hasChanged = isSet !== this.#isSet
    this.#isSet = isSet
    if (!hasChanged || this.#path === undefined) return
    try {
      if (isSet) writeFileSync(this.#path, '')
      else rmSync(this.#path)
    } catch {
      // The daemon reports a state directory that cannot be written.
    }
  }
}
