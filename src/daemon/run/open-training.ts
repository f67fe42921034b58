/** Loads a member's checkpoint, and puts together what it needs for stages 6 and 7 under one roster. */

import { needsMeasuring } from '../../agreement/measuring-round.ts'
import type { Mesh, Step } from '../../messaging/mesh.ts'
import { isExternal, type Learner, wrapLearner } from '../../model/learner.ts'
import { silentLog } from '../../util/log.ts'
import { wrapForAttack } from '../learner/attacker.ts'
import type { OpenedLearner } from '../learner/open-learner.ts'
import { statisticsMetadata } from '../learner/script-statistics.ts'
import { openRecovery, type Recovery } from '../recovery/open-recovery.ts'
import { recordStartBeforePublishing } from '../recovery/write-then-sign.ts'
import { findDamagedCheckpoint } from '../state/damage/damaged-files.ts'
import { logFailedSave, tolerateFullDisk } from '../state/save-model.ts'
import { writeMembership } from '../state/state-directory.ts'
import { isPastEvaluation } from './earlier-result.ts'
import { ModelSaver } from './model-saver.ts'
import { openRuleContext } from './open-rule-context.ts'
import type { MemberRun, Term } from './open-run.ts'
import { storedResultOf, warnOfLateBest } from './stored-result.ts'
import type { TrainOptions } from './train-options.ts'

export interface OpenedTraining {
  readonly options: TrainOptions
  readonly saver: ModelSaver
}

export async function openTraining(
  run: MemberRun,
  term: Term,
  opened: OpenedLearner,
): Promise<OpenedTraining> {
  const { peer, tracker, best } = run
  const { options, data, log } = peer
  const { swarm, mesh } = term
  const isHonest = options.attack === undefined
  const isEnded = term.roster.end !== undefined

  const stored = storedResultOf(run, term)
  if (stored.isFinished) warnOfLateBest(run)
  // Only the first term of a process finds no kept model, and only until `openRecovery` has loaded the checkpoint.
  const isRepeated = stored.isFinished && run.kept.latest === undefined

  // The repeated last round trains nothing, but it may measure, or remove the noise of the last one.
  const onlyCloses = isEnded && !needsMeasuring(swarm.plan, opened.layout)
  const learner = onlyCloses
    ? (opened.closingLearner?.(swarm.settings.training.steps) ?? withoutTraining(opened.learner))
    : opened.learner
  const recovery = await openRecoveryOfTerm(run, term, { ...opened, learner })

  const statistics = await statisticsMetadata(data, swarm.settings)
  const saver = new ModelSaver({ run, term, opened, recovery, stored, statistics })

  const training: TrainOptions = {
    ...withOwnAttack(run, term, { mesh: recovery?.mesh ?? recordStart(run, mesh), learner }),
    ...(await readEarlierTraining(run, term, recovery?.savedStep ?? 0)),
    recovery,
    waiting: run.waiting,
    stop: isHonest && !swarm.plan.evaluators?.has(mesh.self) ? options.roundStop : undefined,
    unreached: run.unreached,
    record: run.record,
    attendance: run.attendance,
    scores: run.scores,
    ending: run.ending,
    isEnded,
    isRepeated,
    layout: opened.layout,
    script: options.learner && isExternal(options.learner) ? options.learner : undefined,
    data,
    swarm,
    tracker,
    log,
    transferMs: () => mesh.traffic().transferMs,
    lastEquivocationOf: (member) => mesh.lastEquivocationOf(member),
    modelWatch: isHonest ? tracker.findings.forgedModels.watch(mesh.outvoted) : undefined,
    aggregator: run.aggregator,
    blockwise: run.blockwise,
    role: tracker.role,
    isHonest,
    save: tolerateFullDisk((step) => saver.save(step, tracker.isDone), log),
    // If the disk is full, `save` says so after the evaluation.
    saveUnevaluated: tolerateFullDisk((step) => saver.saveUnevaluated(step), silentLog),
    saveInterrupted: logFailedSave((step) => saver.saveInterrupted(step), log),
    keepIfBest:
      best && !stored.isFinished
        ? (step, evaluation) => best.consider(step, evaluation, saver.writerOf(step))
        : undefined,
    onStep: run.durations.add,
  }
  return { options: training, saver }
}

function openRecoveryOfTerm(
  run: MemberRun,
  { swarm, mesh, roster, lifetime }: Term,
  { learner, digest }: OpenedLearner,
): Promise<Recovery | undefined> {
  const { peer, tracker, combine, membership, kept, fetchFile } = run
  return openRecovery(
    peer,
    {
      swarm,
      membership,
      mesh,
      served: run.served,
      learner,
      tracker,
      kept,
      fetchFile,
      askForAttestation: run.askForAttestation,
      combine,
      record: run.record,
      digest: () => digest(peer.data),
      changes: roster.changes,
      isEnded: roster.end !== undefined,
      isHonest: peer.options.attack === undefined,
      withheld: run.privacy?.withheld,
      attendance: run.attendance,
    },
    lifetime,
  )
}

function withOwnAttack(
  { peer: { options, fail }, tracker, opened }: MemberRun,
  { swarm, lifetime: { cleanup } }: Term,
  honest: Pick<TrainOptions, 'mesh' | 'learner'>,
): Pick<TrainOptions, 'mesh' | 'learner' | 'onStart'> {
  if (options.attack === undefined) return honest
  return wrapForAttack(options.attack, honest, { swarm, cleanup, layout: opened?.layout, tracker, fail })
}

/** Reads what earlier processes have left beside the checkpoint of `savedStep`. */
async function readEarlierTraining(
  { peer, membership, stored, opened }: MemberRun,
  { swarm, mesh }: Term,
  savedStep: Step,
): Promise<Pick<TrainOptions, 'isPastEvaluation' | 'damagedCheckpoint' | 'ruleContext'>> {
  // Otherwise a checkpoint in this directory belongs to another run.
  const mayHaveTrained = membership.hasBegun || swarm.settings.continues !== undefined
  const expectsState = mayHaveTrained && savedStep > 0 && savedStep < swarm.settings.training.steps
  const { run } = membership.signed.roster

  return {
    isPastEvaluation: await isPastEvaluation(stored, savedStep),
    damagedCheckpoint: mayHaveTrained ? await findDamagedCheckpoint(peer.data) : undefined,
    ruleContext: await openRuleContext(peer, { swarm, mesh, opened, expectsState, run }),
  }
}

/**
 * Wraps `mesh` so that this peer notes on disk that training has begun, before it publishes its first training message.
 * The note keeps a restarted peer from beginning again at step 1.
 */
function recordStart({ peer: { data, fail }, membership }: MemberRun, mesh: Mesh): Mesh {
  return recordStartBeforePublishing(mesh, async () => {
    try {
      await writeMembership(data, { ...membership, hasBegun: true })
    } catch (error) {
      fail(error as Error)
      throw error
    }
  })
}

function withoutTraining(learner: Learner): Learner {
  const gradient = async () => new Float32Array(learner.dimension)
  return wrapLearner(learner, { gradient, async apply() {}, async takeSteps() {} })
}
