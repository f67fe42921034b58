/**
 * Robust local steps: in each step, peers train alone on H batches, and then exchange compressed model updates. The
 * documents call such a step a round.
 *
 * Assumes: n peers start from the same model, and at most f are attackers. In every step at least 2f+1 peers publish an
 *   update.
 * Guarantees: after the last step, peers exchange and aggregate whole models. This brings the honest models closer
 *   together; the guard says by how much. With a clamp after the rule, each coordinate of w stays between honest
 *   positions in every step, except in embedding tables and during an outage (round-rule.ts). With a server optimiser,
 *   this holds for the optimiser's input, and not for w.
 *   That the model learns under attack is measured, not proven.
 * Terms: a member's position is the model that it has published so far: the initial model plus all its updates. Every
 *   peer keeps track of all positions (positions.ts).
 * How, in each step, for a peer with the model w:
 *   1. Train a copy of w on H batches, with momentum.
 *   2. Publish an update: the trained model minus the peer's own position, quantised to few bits. It
 *      also corrects the quantisation error of the previous update (error-feedback.ts). With `commitReveal`, all peers
 *      commit to their updates before any is published (commitments/commit-reveal.ts).
 *   3. Add each update that arrives in time to its sender's position. Each such position, including the peer's own, is
 *      now close to that member's trained model.
 *   4. Move w towards these positions p_1, p_2, ...: w = w - rule(w - p_1, w - p_2, ...). So the peer's own training
 *      enters w only through its position, like the training of any other member.
 *   5. If the swarm has a server optimiser, it turns that move into the new model (optimiser/member-optimiser.ts).
 *   After the last step, the peers run LEARN's averaging agreement on their models. The option `every` adds such
 *   agreements during the run.
 * Why an update is relative to the position, and not to w:
 *   - Peers may have different models w, but all know the same position of an honest member.
 *   - An attacker that sends different updates to different peers cannot keep their models apart. In every step, all
 *     peers move towards the honest positions, and those are the same for all.
 * Figures and limits: src/protocols/local-steps/README.md.
 */

import { watchHeldTensors } from '../../agreement/held-tensors.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import { StepTimer } from '../../agreement/step-timer.ts'
import type { Mesh } from '../../messaging/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import { stateVectorCount } from '../parse-optimiser.ts'
import { type RunOptions, usesCommitments } from '../protocol.ts'
import { diskStore, pausingStore } from './block-store.ts'
import { CommittedRounds } from './commitments/committed-rounds.ts'
import { MemberOptimiser } from './optimiser/member-optimiser.ts'
import { PlainRounds } from './plain-rounds.ts'
import { catchUp, firstProgress } from './returning/catch-up.ts'
import { MissedRounds } from './returning/missed-rounds.ts'
import { OwnBase } from './returning/own-base.ts'
import { takeRound } from './round.ts'
import { memoryStore, type RoundStore } from './round-store.ts'
import { RuleMemory } from './rule-memory.ts'
import { sharingStore } from './sharing-store.ts'
import type { LocalStepsOptions, LocalStepsRun } from './stages.ts'
import { errorFeedback } from './updates/error-feedback.ts'
import { PublishedPositions } from './updates/positions.ts'
import type { UpdateFormat } from './updates/update-passes.ts'
import { updateFormatOf } from './updates/updates.ts'

export async function* localSteps(
  mesh: Mesh,
  learner: Learner,
  options: RunOptions & LocalStepsOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, bits, resumed } = options
  const end = new AbortController()
  const signal = AbortSignal.any([options.signal, end.signal])
  const timer = new StepTimer(mesh.clock)
  let w = options.streamed?.model ?? (await timer.compute(() => learner.parameters()))
  w = options.share?.(w) ?? w
  const format = updateFormatOf(bits, options)
  const store = openStore(mesh, w, format, options)
  const first = await store.adopt(options.streamed?.firstModel ?? options.firstModel ?? w)
  const positions = new PublishedPositions(mesh, first, store, options.evaluators, usesCommitments(options))
  positions.idle.setModel(w)
  if (resumed) positions.restore(await resumed.readPositions(store.reserve))
  options.onStart?.({
    firstModel: first.vector,
    model: w,
    movedIn: (step) => positions.movedIn(step),
    publishedModel(peer, step, payload) {
      const update = positions.decoder.decode(payload)
      if ('value' in update) positions.take(peer, step, update.value)
      return positions.positionAfter(peer, step)
    },
  })
  const memory = {
    rule: options.rule.withRound && new RuleMemory(mesh, options),
    held: options.heldTensors && watchHeldTensors(options.heldTensors),
  }
  const feedbackFor = errorFeedback(store, options)
  const optimiser = new MemberOptimiser(store, positions, options)
  const exchange = usesCommitments(options)
    ? new CommittedRounds(mesh, positions, { ...options, signal })
    : new PlainRounds(mesh, positions, options)
  const run: LocalStepsRun = {
    ...{ mesh, learner, positions, exchange, optimiser },
    ...{ feedbackFor, timer, first, store, options },
  }
  // If `follow` fails, the mesh is closed, and the next exchange fails too.
  positions.follow(signal).catch(() => {})

  try {
    const state = { memory, missedRounds: new MissedRounds(run, signal), base: new OwnBase(run) }
    let progress = firstProgress(run, w)
    if (options.returns) positions.beginAt(options.firstStep ?? 1)
    while (progress.next <= steps)
      progress = yield* takeRound(run, state, await catchUp(run, state.missedRounds, progress))
  } finally {
    optimiser.close()
    end.abort(new DOMException('the protocol has ended', 'AbortError'))
  }
}

function openStore(mesh: Mesh, model: Float32Array, format: UpdateFormat, options: RunOptions): RoundStore {
  if (mesh.scratch !== undefined) return diskStore(mesh.scratch, model, format)
  if (options.worksInBlocks)
    return pausingStore(mesh, model, format, options.allocateModel, stateVectorCount(options.serverOptimiser))
  if (options.share) return sharingStore(model.length, format, options.share)
  return memoryStore(model.length, format)
}
