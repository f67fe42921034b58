/**
 * Gives the members of LEARN one final model. A vector that reaches only some members in time leaves them with different
 * models. The next round repairs that, but the last round has no next.
 *
 * Assumes: at most f of the training members are attackers.
 * Guarantees:
 * - The result is an honest member's final model, or lies between such models in each coordinate.
 * - A member whose model n - f members hold downloads nothing, and waits for nobody else.
 * - Attackers can keep members apart, but can delay them only for a bounded time.
 * How: members attest their final models as in a state transfer, and ask again until n - f hold the same one.
 *   1. A member takes the model with the most attesters, if these are more than f.
 *   2. Without such a model, it takes the median of 2f + 1 final models, once.
 * Why late members agree: they find the model that the others have chosen. Once n - f members hold it, any n - f
 *   answers name it more often than all other models together.
 */
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { AttestationAnswer } from '../../peer/services/attestations.ts'
import type { Claim } from '../../peer/services/claims.ts'
import { otherTrainers, pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'
import type { Log } from '../../util/log.ts'
import { type AttestedDownloadOptions, downloadAttested } from './download-attested.ts'
import { downloadAll } from './download-models.ts'
import { areEnoughFinished, decideFinalModel, type FinalDecision } from './final-decision.ts'
import { fileTimeoutMs, medianModel, modelBytes } from './handover.ts'
import { attestationOf } from './model-digest.ts'
import type { StepModel } from './model-source.ts'

/** What the end of a run adds to the settings. */
export interface FinalModelRequest {
  /** How long an honest member can be held up in the last exchange. */
  readonly lastExchangeMs: Milliseconds
  /** Runs a download, for which finished members should stay. */
  readonly whileDownloading: <T>(download: () => Promise<T>) => Promise<T>
  /** Must make `model` the one that this member attests. */
  readonly onModel: (model: StepModel) => Promise<void>
  readonly log: Log
  readonly signal: AbortSignal
}

export interface FinalModelOptions
  extends FinalModelRequest,
    Witnesses,
    Pick<AttestedDownloadOptions, 'holders' | 'scratch' | 'minMbitPerSecond'> {
  /** A model of this step or a later one is final. */
  readonly steps: Step
  /** How long to wait for members that are restarting. */
  readonly lingerMs: Milliseconds
}

type Answers = ReadonlyMap<PeerId, AttestationAnswer>

type Choice = Exclude<FinalDecision, { is: 'wait' }>

const actions = {
  wait: "waits for the others' final models",
  keep: 'keeps its final model',
  download: 'downloads another final model',
  median: 'takes the median of the final models',
} satisfies Record<FinalDecision['is'], string>

const describeDecision = ({ is, reason }: FinalDecision): string =>
  `this member ${actions[is]}, because ${reason}`

/** An attacker could attest one honest model after another, and each would cost a download. */
const maxDownloads = 3

export async function agreeOnFinalModel(own: StepModel, options: FinalModelOptions): Promise<void> {
  const { whileDownloading, onModel, log } = options
  let model = own
  let hasTriedMedian = false

  for (let downloads = 0; downloads < maxDownloads; downloads++) {
    const choice = await chooseFinalModel(model, hasTriedMedian, options)
    log.info(describeDecision(choice))
    if (choice.is === 'keep') return
    hasTriedMedian ||= choice.is === 'median'

    const download = choice.is === 'median' ? downloadMedian : downloadChosen
    const received = await whileDownloading(() => download(choice.from, model, options))
    if (received === undefined) continue
    model = { step: own.step, parameters: received.parameters }
    await onModel(model)
  }
  options.signal.throwIfAborted()
  log.info(describeDecision({ is: 'keep', reason: `it has tried ${maxDownloads} downloads` }))
}

async function chooseFinalModel(
  own: StepModel,
  hasTriedMedian: boolean,
  options: FinalModelOptions,
): Promise<Choice> {
  const { self, trainers, f, quorum, graceMs, log, signal } = options
  const attestation = await attestationOf(own)
  const othersDownloadMs = 2 * graceMs + fileTimeoutMs(modelBytes(own.parameters.length))
  let enoughAtMs: Milliseconds | undefined
  let loggedReason: string | undefined

  const decide = (answers: Answers, waitedMs: Milliseconds): Choice | undefined => {
    const claims = finalClaims(new Map(answers).set(self, { model: attestation }), options)
    const known = { self, claims, n: trainers.length, f, quorum }
    if (areEnoughFinished(known)) enoughAtMs ??= waitedMs

    const times = {
      waitedMs,
      enoughAtMs,
      patienceMs: patienceFor(answers, own, options),
      graceMs,
      othersDownloadMs,
    }
    const decision = decideFinalModel({ ...known, ...times, hasTriedMedian })
    if (decision.is !== 'wait') return decision

    if (decision.reason !== loggedReason) log.debug(describeDecision(decision))
    loggedReason = decision.reason
    return undefined
  }
  return pollWitnesses(options, { isFinal: () => false, decide, signal })
}

/** Returns the claims in the order of the roster, which is the same at all members. */
function finalClaims(answers: Answers, { trainers, steps }: FinalModelOptions): Claim[] {
  return trainers.flatMap((peer) => {
    const { model } = answers.get(peer) ?? {}
    return model !== undefined && model.step >= steps ? { ...model, peer } : []
  })
}

/** Returns how long to wait for n - f members to finish. */
function patienceFor(answers: Answers, own: StepModel, options: FinalModelOptions): Milliseconds {
  const { f, quorum, steps, isConnected, firstStepOf, graceMs, lingerMs, lastExchangeMs } = options

  // After a restart of all, these take the last round again without this member.
  const unfinished = otherTrainers(options).filter(
    (peer) => isConnected(peer) && (answers.get(peer)?.model?.step ?? steps) < steps,
  )
  if (unfinished.length >= quorum) return Number.POSITIVE_INFINITY

  // A member that skips the last round needs the signatures of finished ones, so it is not worth a long wait.
  const heldUp = unfinished.filter((peer) => firstStepOf(peer) <= own.step)
  return Math.max(graceMs, lingerMs) + (heldUp.length > f ? lastExchangeMs : 0)
}

async function downloadChosen(
  attesters: readonly Claim[],
  own: StepModel,
  options: FinalModelOptions,
): Promise<StepModel | undefined> {
  // Members that have taken the last round again hold the same model under a later number.
  for (const [step, claims] of Map.groupBy(attesters, ({ step }) => step)) {
    const peers = claims.map(({ peer }) => peer)
    const attested = { step, digest: claims[0]?.digest ?? '' }
    const room = { dimension: own.parameters.length, onMissing() {} }
    const model = await downloadAttested(peers, attested, { ...options, ...room })
    if (model !== undefined) return model
  }
  return undefined
}

async function downloadMedian(
  claims: readonly Claim[],
  own: StepModel,
  options: FinalModelOptions,
): Promise<StepModel | undefined> {
  const { self, f, steps, graceMs, lingerMs, clock, signal } = options
  const peers = claims.map(({ peer }) => peer).filter((peer) => peer !== self)

  // The others get the same median only if they request this member's model before it is replaced.
  const [received] = await Promise.all([
    downloadAll(peers, () => false, { ...options, patienceMs: lingerMs }),
    clock.sleep(2 * graceMs, { signal }),
  ])
  signal.throwIfAborted()

  const models = [
    ...received.filter(({ step }) => step >= steps),
    ...(peers.length < claims.length ? [own] : []),
  ]
  return models.length > 2 * f ? medianModel(models, f) : undefined
}
