/**
 * A member's part in the second reports, which follow the swarm's run once each site has trained alone. Sites need very
 * different times for that, so those that publish one announce it, and wait for each other.
 */

import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { metricsTimeoutMs } from '../../peer/limits/notes.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import type { OwnPublication } from '../state/stored-scores.ts'
import type { AdmittedPeer } from './become-member.ts'
import { reachesMinimum } from './own-publication.ts'
import { ownChannel } from './score-channels.ts'
import { ScoreExchange } from './score-exchange.ts'

/** Training alone and personalising take up to four times a site's part in the run. */
const waitPerRunTime = 5
/** A short run says little about that, and a restarted process knows only its own time. */
const minWaitMs = 600_000
/** The longest time that a timer can wait. */
const maxWaitMs = 2 ** 31 - 1

interface Meeting {
  readonly others: readonly PeerId[]
  readonly maxLiars: number
  /** How long this process has taken part in the run. */
  readonly runMs: Milliseconds
  /** Whether this member adds its report to a finished run. It then stays until the others can have started again too. */
  readonly isLate: boolean
}

export class OwnReports {
  readonly exchange: ScoreExchange<OwnPublication>
  /** Whether this member consents to a second report, and has a daemon's caller that can make one. */
  readonly isPublishing: boolean
  readonly #member: AdmittedPeer
  readonly #minCount: number

  constructor(member: AdmittedPeer, host: Host, run: string, minCount: number, onReceived: () => void) {
    const { publishOwn, attack, onFinished } = member.peer.options
    this.exchange = new ScoreExchange(ownChannel, host, run, onReceived)
    this.isPublishing = publishOwn === true && attack === undefined && onFinished !== undefined
    this.#member = member
    this.#minCount = minCount
  }

  get own(): OwnPublication | undefined {
    const own = this.exchange.publications.get(this.#member.peer.identity.peer)
    return own === 'invalid' ? undefined : own
  }

  /** Whether a restart has raised the minimum count above that of the stored report. */
  get isBelowMinimum(): boolean {
    const { report, gain } = this.own ?? {}
    const isFew = gain !== undefined && Math.max(1, gain.cases) < this.#minCount
    return isFew || !reachesMinimum(report, this.#minCount)
  }

  /** Sends the stored report, or says whether one will follow. */
  offer({ mayFollow }: { readonly mayFollow: boolean }): void {
    if (!this.isPublishing) return
    if (this.own !== undefined && !this.isBelowMinimum) this.exchange.offer(this.own)
    else this.exchange.announce(mayFollow && this.own === undefined)
  }

  /** Delivers this member's report, and waits for those that others have announced. Stopping ends only the wait. */
  async meet({ others, maxLiars, runMs, isLate }: Meeting): Promise<void> {
    const { exchange } = this
    const { peer, swarm } = this.#member
    const { log, names, signal } = peer
    const { lingerMs } = swarm.settings.limits
    if (isLate) log.info('offering the report to the members that start again')
    if (isLate) await exchange.meet(others, lingerMs, signal)
    await exchange.settle(maxLiars, signal)
    const members = exchange.awaited.map((one) => names.get(one) ?? shortPeer(one)).join(',')
    if (members !== '')
      log.info('waiting for the members that still train alone; Ctrl-C goes on without them', { members })
    await exchange.awaitAnnounced(Math.min(maxWaitMs, minWaitMs + waitPerRunTime * runMs), lingerMs, signal)
    await exchange.fetchCopies(others, metricsTimeoutMs, signal)
    await exchange.settle(maxLiars, signal)
  }
}
