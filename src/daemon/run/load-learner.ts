/** Stage 5 of a daemon: receives the first model, agrees on the data's statistics, and opens the learner. */

import { minimumOf } from '../../data/common/minimum-count.ts'
import type { Mesh, Step } from '../../messaging/mesh.ts'
import { isExternal } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { ChangedRoster } from '../../peer/membership/roster-history.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { predictCost } from '../cost/predict-cost.ts'
import {
  type ReceiveFirstModelOptions,
  receiveFirstModel,
  receiveScriptModel,
} from '../learner/first-model.ts'
import { type FileModel, type OpenedLearner, openLearner } from '../learner/open-learner.ts'
import { fillPlaceholders } from '../learner/placeholder-tensors.ts'
import { compareStatistics, hasScriptStatistics } from '../learner/script-statistics.ts'
import { tolerateSlowTrainer } from '../learner/slow-trainer.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { memberNumber, sharesVariable } from '../membership/member-number.ts'
import { hasUncalibratedModel } from '../state/stored-model.ts'
import type { MemberRun, Term } from './open-run.ts'
import { checkSourceRun } from './source-run.ts'

/** After a roster change, this returns the learner that the member already has. */
export async function loadLearner(run: MemberRun, term: Term): Promise<OpenedLearner> {
  if (run.opened === undefined) {
    run.tracker.enterPhase('loading', 'loading data and model')
    const file = await receiveModelAndFacts(run, term)

    run.tracker.enterPhase('loading', 'loading data and model')
    run.opened = await openMembersLearner(run, term, file)
    logReady(run, run.opened)
  }

  const { digest } = run.opened
  if (run.kept.latest === undefined) await run.record.noteFirstWeights(() => digest(run.peer.data))
  return run.opened
}

/** Gives a script what it needs from the others. Returns the model's file if the daemon trains it itself. */
async function receiveModelAndFacts(run: MemberRun, term: Term): Promise<FileModel | undefined> {
  const { options, data, identity, log } = run.peer
  const { swarm, mesh } = term
  const own = options.learner
  const trainsFile = own === undefined && swarm.modelKind === 'file'

  // With this few members, attackers can make the facts about the data differ between members (docs/guides/data.md).
  const agreesOnFacts =
    (trainsFile && swarm.settings.privacy === undefined) || hasScriptStatistics(swarm.settings)
  if (agreesOnFacts && mesh.members.length <= 4 * attackersOfAllRoles(swarm))
    log.info('fewer than 4f+1 members: it is not proven that all agree on the same facts about the data')

  const receiving = receivingOptions(run, term)
  if (own && isExternal(own)) {
    const { MEDOID_SHARES } = sharesVariable(run.swarm.settings, run.membership)
    await own.setMember?.(memberNumber(run.membership, identity.peer), MEDOID_SHARES)
    await receiveScriptModel(mesh, swarm, { ...receiving, script: own, host: await run.peer.openHost() })
  }
  if (run.stored.kind !== 'finished') await run.ownFirstModel?.load(mesh, swarm, receiving)

  if (own instanceof Trainer && !run.membership.hasBegun)
    await run.record.noteSource(await checkSourceRun(data, swarm.settings, own))
  if (own instanceof Trainer) {
    await fillPlaceholders(own, { data, settings: swarm.settings, hasBegun: run.membership.hasBegun })
    await compareStatistics(await run.peer.openHost(), own, data)
  }

  return trainsFile ? receiveFirstModel(mesh, swarm, receiving) : undefined
}

function receivingOptions(run: MemberRun, term: Term): ReceiveFirstModelOptions {
  const { options, data, log } = run.peer
  const { tracker, fetchFile } = run
  const { swarm } = term
  return {
    data,
    dataset: options.dataset,
    founder: swarm.document.founder,
    onDoing: (doing) => tracker.enterPhase('loading', doing),
    onWaiting: (missing) => tracker.setWaitingFor(missing),
    minimum: minimumOf(swarm.settings, options.minCount, (sentence) => log.warn(sentence)),
    mustCompare: swarm.settings.continues !== undefined,
    onDifferences(sentences) {
      for (const sentence of tracker.findings.addDifferences(sentences)) log.warn(sentence)
    },
    fetchFile,
    attendance: run.attendance,
    signal: term.lifetime.signal,
  }
}

function openMembersLearner(run: MemberRun, term: Term, file: FileModel | undefined): Promise<OpenedLearner> {
  const { options, data, identity, log, signal } = run.peer
  const { swarm } = term
  const isRoundClosed = () => run.waiting.rounds.isRoundClosed
  const isLeftOut = (step: Step) =>
    (run.term ?? term).mesh.isLeftOut(identity.peer, { step, phase: 'gradient', kind: 'value', round: 0 })

  return openLearner(
    {
      ...options,
      isUncalibrated: run.membership.hasBegun && hasUncalibratedModel(data),
      isRoundClosed,
      keepUp: (script) =>
        tolerateSlowTrainer(script, {
          mesh: currentMesh(run, term),
          maxAttackers: attackersOfAllRoles(swarm),
          isRoundClosed,
          isLeftOut,
          onStep: run.waiting.onScriptStep,
          hasRoundLimit: hasTimetable(swarm.settings),
          log,
          signal,
        }),
      swarm,
      members: term.mesh.members,
      self: identity.peer,
      file,
      share: shareIn(term.roster, run),
      reservedBytes: predictCost(swarm, options).disk.underAttack,
      privacy: run.privacy,
    },
    { cleanup: run.learnerCleanup, signal },
  )
}

function logReady({ peer: { log }, swarm, tracker }: MemberRun, { learner, summary }: OpenedLearner): void {
  if (summary === undefined) {
    log.info('ready to train your model', { parameters: learner.dimension })
    return
  }

  const { engine, samples, skipped } = summary
  tracker.setBackend(engine, skipped, summary.gpu)
  const model = `${swarm.settings.model}`
  log.info('ready to train', { model, parameters: learner.dimension, backend: engine, samples })
  for (const { engine, reason } of skipped) log.info('backend not used', { backend: engine, reason })
  for (const warning of summary.warnings) log.warn(warning)
}

const attackersOfAllRoles = ({ settings, protocol }: KnownSwarm): number => settings.f + protocol.serverF

/**
 * Returns a proxy for the current mesh, which is replaced at each roster change. A change makes a running `listen`
 * throw. Call `listen` again to continue on the new mesh.
 */
function currentMesh(run: MemberRun, first: Term): Pick<Mesh, 'self' | 'listen'> {
  return {
    self: first.mesh.self,
    async *listen(pattern, options) {
      const { mesh, lifetime } = run.term ?? first
      const { signal } = lifetime
      yield* mesh.listen(pattern, { signal: AbortSignal.any([options.signal, signal]) })
      signal.throwIfAborted()
    },
  }
}

/**
 * Returns which share of the data set this member trains on after a roster change.
 * For example, `{ members: 4, index: 0 }` is the first of four shares. The number of shares stays the swarm's original
 * n.
 *
 * Returns undefined if the roster never changed, or if this member has no share.
 */
function shareIn({ members, latest }: ChangedRoster, { peer, swarm }: MemberRun) {
  const own = members.find((member) => member.peer === peer.identity.peer)
  const { n } = swarm.settings
  return own?.share === undefined || latest.length === 0 ? undefined : { members: n, index: own.share % n }
}
