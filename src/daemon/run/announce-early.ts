/**
 * Announces a return before the daemon starts. A founder with a script that restarts without `--data` must first run its
 * script, because only the script's model shows to which stored run it belongs. That can take minutes.
 *
 * The directory may turn out to belong to another script, whose founder may be restarting too. So the announcement takes
 * no lock, stores nothing and opens no port. It only dials the members, and ends once a daemon takes the directory.
 * A founder with several unfinished runs of one swarm file announces its return to the members of each.
 */

import { isDeepStrictEqual } from 'node:util'
import { createHost, type Host } from '../../peer/host/host.ts'
import { type Identity, readIdentity } from '../../peer/identity.ts'
import { notePauseMs } from '../../peer/limits/notes.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { isCodedError } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import type { SwarmOrigin } from '../membership/find-swarm.ts'
import { recallAddresses } from '../membership/member-addresses.ts'
import { keyPath } from '../state/key-place.ts'
import { isInUse, readLockHolder } from '../state/state-directory.ts'
import { announceReturn, findUnfinishedSwarm, type ReturnAnnouncement } from './announce-return.ts'

export interface EarlyAnnouncementOptions {
  /** The state directory of a run to which this peer may return. */
  readonly data: string
  readonly origin: SwarmOrigin
  readonly log: Log
  readonly signal: AbortSignal
}

/** Does nothing unless the directory is free, and has an unfinished run whose members would wait. */
export class EarlyAnnouncement {
  readonly #options: EarlyAnnouncementOptions
  readonly #resources = new Cleanup()
  #announcement: ReturnAnnouncement | undefined
  #ended: Promise<void> | undefined

  constructor(options: EarlyAnnouncementOptions) {
    this.#options = options
  }

  async begin(): Promise<void> {
    try {
      await this.#announce()
    } catch (error) {
      // If the directory is the right one, the daemon reads the same files, and reports the error.
      if (!isCodedError(error)) throw error
    }
  }

  /** Closes the connections without a word. The others then wait as after a broken link, which gives the daemon time. */
  handOver(): Promise<void> {
    this.#ended ??= this.#fallSilent()
    return this.#ended
  }

  /** Lets the others go on at once, unless `handOver` came first. `announceReturn` has added that to the resources. */
  withdraw(): Promise<void> {
    this.#ended ??= this.#resources.run()
    return this.#ended
  }

  async #announce(): Promise<void> {
    const { data, origin, log, signal } = this.#options
    const lastHolder = await this.#readHolder()
    const identity = await readIdentity(keyPath(data))
    if (identity === undefined || isInUse(data)) return

    const peer = {
      options: { origin },
      data,
      identity,
      log,
      signal,
      cleanup: this.#resources,
      openHost: () => this.#openHost(identity),
      // This host records no faults.
      expectRosterChanges: () => {},
    }
    this.#announcement = await announceReturn(peer, await findUnfinishedSwarm(peer))
    if (this.#announcement === undefined) return

    // `isInUse` holds the lock for a moment, in which a starting daemon would find the directory taken.
    const leaveIfTaken = async () => {
      if (!isDeepStrictEqual(await this.#readHolder(), lastHolder)) await this.handOver()
    }
    // The caller gets a failure from its own call of `handOver` or `withdraw`.
    const timer = setInterval(() => leaveIfTaken().catch(() => {}), notePauseMs).unref()
    this.#resources.add(() => clearInterval(timer))
  }

  #readHolder(): ReturnType<typeof readLockHolder> {
    return readLockHolder(this.#options.data).catch(() => undefined)
  }

  async #openHost({ key }: Identity): Promise<Host> {
    const host = await createHost({ key, listen: [] })
    this.#resources.add(() => host.close())
    await recallAddresses(this.#options.data, host)
    return host
  }

  async #fallSilent(): Promise<void> {
    try {
      await this.#announcement?.handOver()
    } finally {
      await this.#resources.run()
    }
  }
}
