/**
 * Gives the final model to a member that has missed the end of the run, even if only one finished member is left.
 *
 * That member may be an attacker. So it must also pass on the signed statements of more than f members that vouch for its
 * weights, as `medoid verify` demands. One of these is honest, and has saved the same weights or has found them near its own.
 */

import type { Member, Mesh, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { StatementExchange } from '../../results/record/exchange.ts'
import { findVouchers, type Statement, weightsOf } from '../../results/record/statement.ts'
import type { Log } from '../../util/log.ts'
import { downloadAttested } from './download-attested.ts'
import type { ModelRoomOptions } from './model-download.ts'
import type { ModelHolders } from './model-holders.ts'
import type { ModelSource, StepModel } from './model-source.ts'

/** How often a waiting member asks whether another one has finished. */
const pollMs: Milliseconds = 2_000

export interface VouchedModelsOptions extends Pick<ModelRoomOptions, 'dimension'> {
  /** The protocol's own source. It takes precedence. */
  readonly usual: ModelSource
  readonly mesh: Pick<Mesh, 'clock'>
  readonly greeter: Pick<Greeter, 'states'>
  readonly statements: Pick<StatementExchange, 'fetch'>
  readonly fetch: ModelHolders['fetch']
  /** The members whose model is the run's result, and how many of them may lie. */
  readonly signers: readonly Member[]
  readonly f: number
  readonly steps: Step
  readonly isConnected: (peer: PeerId) => boolean
  /** Whether this member waits to take part again. */
  readonly isWaiting: () => boolean
  /** Returns the digest by which statements name a model. Called only while the protocol does not run. */
  readonly digestOf: (parameters: Float32Array) => Promise<string>
  readonly log: Log
}

/** A download that has not been compared with the vouched digest yet. */
interface Offer {
  readonly holder: PeerId
  readonly digest: string
  readonly parameters: Float32Array
}

export class VouchedModels implements ModelSource {
  /** Whether the final model came from a member that was started again after the end. It takes part in no exchange. */
  isFromRestartedMember = false
  readonly #options: VouchedModelsOptions
  readonly #offers: Offer[] = []
  #downloads = 0
  #isUsualBusy = false

  constructor(options: VouchedModelsOptions) {
    this.#options = options
  }

  get isEndSigned(): boolean {
    return this.#offers.length > 0
  }

  async watch(onNews: () => void, signal: AbortSignal): Promise<void> {
    const { usual, greeter } = this.#options
    const asking = Array.from(greeter.states.keys(), async (holder) => {
      this.#offers.push(await this.#awaitOffer(holder, signal))
      onNews()
    })
    await Promise.all([usual.watch?.(onNews, signal), ...asking])
  }

  latest(oldest: Step): Step {
    const { usual, steps } = this.#options
    return Math.max(usual.latest(oldest), this.isEndSigned ? steps : 0)
  }

  async adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel> {
    const { usual, steps, greeter, digestOf, log } = this.#options
    const offer = step >= steps ? this.#offers.shift() : undefined
    if (offer === undefined) return this.#whileUsualRuns(usual.adopt(step, own, signal))
    const { holder, digest, parameters } = offer
    if ((await digestOf(parameters)) !== digest) {
      log.warn('a member has sent a final model that the signed statements do not cover; it is ignored', {
        member: holder,
      })
      return own
    }
    log.info('the run has ended without this member, which has now received the final model', {
      member: holder,
    })
    this.isFromRestartedMember = !greeter.states.get(holder)?.isGreeted
    return { step, parameters }
  }

  #whileUsualRuns(work: Promise<StepModel>): Promise<StepModel> {
    this.#isUsualBusy = true
    return work.finally(() => {
      this.#isUsualBusy = false
    })
  }

  #mayAsk(holder: PeerId): boolean {
    const { greeter, isConnected, isWaiting, steps } = this.#options
    if (!isWaiting() || !isConnected(holder)) return false
    const { isGreeted = false, reached = 0 } = greeter.states.get(holder) ?? {}
    // A restarted member of a finished run sends no hello. The usual source asks only those that do, and a member serves
    // one file at a time.
    return !isGreeted || (reached >= steps && !this.#isUsualBusy)
  }

  /** Each member gets one offer, so a liar gets one model loaded. */
  async #awaitOffer(holder: PeerId, signal: AbortSignal): Promise<Offer> {
    const { mesh, f } = this.#options
    // Among f + 1 holders, one is honest. More downloads would only take memory.
    const hasRoom = () => this.#downloads + this.#offers.length <= f
    for (;;) {
      await mesh.clock.sleep(pollMs, { signal })
      signal.throwIfAborted()
      const digest = this.#mayAsk(holder) && hasRoom() ? await this.#vouchedDigest(holder) : undefined
      if (digest === undefined || !hasRoom()) continue
      this.#downloads += 1
      const model = await this.#download(holder, signal)
      this.#downloads -= 1
      if (model !== undefined) return { holder, digest, parameters: model.parameters }
    }
  }

  /** Returns the digest of the holder's final model, if more than f members vouch for it. */
  async #vouchedDigest(holder: PeerId): Promise<string | undefined> {
    const { statements, signers, steps, f } = this.#options
    const ofHolder = await statements.fetch(holder, holder)
    if (ofHolder === undefined) return undefined
    const final = new Map<PeerId, Statement>()
    for (const { peer } of signers) {
      const statement = peer === holder ? ofHolder : await statements.fetch(holder, peer)
      // After an early end, this member must first learn of the vote, which lowers `steps`.
      if (statement !== undefined && statement.predicate.step >= steps) final.set(peer, statement)
    }
    const digest = weightsOf(ofHolder)
    return findVouchers(digest, final, signers).length > f ? digest : undefined
  }

  /** Returns undefined if the model is invalid, or if the holder may no longer be asked. */
  #download(holder: PeerId, signal: AbortSignal): Promise<StepModel | undefined> {
    const { mesh, greeter, fetch, f, dimension, isConnected } = this.#options
    const isAvailable = (peer: PeerId) => (peer === holder ? this.#mayAsk(peer) : isConnected(peer))
    return downloadAttested([holder], undefined, {
      ...{ f, dimension, graceMs: pollMs, onMissing() {}, clock: mesh.clock, signal },
      holders: { fetch, connected: () => [...greeter.states.keys()].filter(isAvailable) },
      // The link may be slow, so a holder that keeps sending has no time limit.
      minMbitPerSecond: 0,
    })
  }
}
