/** Opens the part of a member that outlasts roster changes, and begins to serve members that return or are new. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import type { Libp2pMesh } from '../../peer/libp2p-mesh.ts'
import { maxAttestedRanges } from '../../peer/limits/attestations.ts'
import type { ChangedRoster } from '../../peer/membership/roster-history.ts'
import {
  type AskForAttestation,
  type AttestationAnswer,
  type AttestationQuestion,
  exchangeAttestations,
} from '../../peer/services/attestations.ts'
import { serveBlocks } from '../../peer/services/file-blocks.ts'
import { type FetchFile, fileFetcher, serveFiles } from '../../peer/services/member-files.ts'
import { combineFor } from '../../protocols/run-options.ts'
import { type DaemonReport, StepDurations } from '../../results/status/status.ts'
import { Cleanup, type Lifetime } from '../../util/cleanup.ts'
import { type OpenedAggregator, openAggregator } from '../learner/open-aggregator.ts'
import type { OpenedLearner } from '../learner/open-learner.ts'
import { sendsScriptModel } from '../learner/script-model.ts'
import { hasScriptStatistics, statisticsPath } from '../learner/script-statistics.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { handoverFiles } from '../recovery/handover.ts'
import { attestationOf } from '../recovery/model-digest.ts'
import type { KeptState } from '../recovery/recovery-inputs.ts'
import { ServedModels } from '../recovery/served-models.ts'
import { readRunState, type StoredRunState } from '../state/run-state.ts'
import { ownFirstModelPath, scriptModelPath } from '../state/state-directory.ts'
import type { AdmittedPeer } from './become-member.ts'
import { openMemory, type RunMemory } from './open-memory.ts'
import { RecordKeeper } from './record-keeper.ts'
import { ScoreKeeper } from './score-keeper.ts'

/** A member's state that survives roster changes, such as the model that it trains. */
export interface MemberRun extends AdmittedPeer, OpenedAggregator, RunMemory {
  readonly aggregator: OpenedAggregator
  readonly kept: KeptState
  readonly served: ServedModels
  readonly record: RecordKeeper
  readonly scores: ScoreKeeper
  readonly durations: StepDurations
  readonly fetchFile: FetchFile
  readonly askForAttestation: AskForAttestation
  /** The state directory as earlier processes have left it. */
  readonly stored: StoredRunState
  /** Closes the learner that the daemon has opened. */
  readonly learnerCleanup: Cleanup
  /** Closes the current term. */
  readonly termCleanup: Cleanup
  /** Set by `loadLearner`, once. */
  opened?: OpenedLearner
  /** Set by `dialMembers`, for each roster. */
  term?: Term
}

/** The resources that a run uses while one version of the roster is in effect. */
export interface Term {
  readonly roster: ChangedRoster
  /** The swarm's settings, with the n, f and last step of `roster`. */
  readonly swarm: KnownSwarm
  readonly mesh: Libp2pMesh
  /** Ends when the roster changes or the run ends. */
  readonly lifetime: Lifetime
}

export type TrainingOutcome = Pick<DaemonReport, 'stepMs' | 'modelPath' | 'failure' | 'isRepeated'>

export async function openRun(admitted: AdmittedPeer): Promise<MemberRun> {
  const { peer, swarm, tracker, membership } = admitted
  const host = await peer.openHost()

  const aggregator = openAggregator(peer.options.rules, peer.cleanup)
  tracker.setInfluenceSource((aggregate) => aggregator.influences.of(aggregate))

  const kept: KeptState = {}
  const record = new RecordKeeper(admitted, host)
  const run: MemberRun = {
    ...admitted,
    ...aggregator,
    combine: combineFor(swarm.plan, aggregator),
    ...openMemory(peer, swarm, aggregator.memory),
    aggregator,
    kept,
    served: new ServedModels({ latest: () => kept.latest }),
    learnerCleanup: new Cleanup(),
    termCleanup: new Cleanup(),
    record,
    scores: new ScoreKeeper(admitted, host),
    durations: new StepDurations(),
    fetchFile: fileFetcher(host),
    askForAttestation: await exchangeAttestations(host, membership.signed.roster.run, (question, asker) =>
      attest(kept, record, question, asker),
    ),
    stored: await readRunState(peer.data),
  }
  if (run.stored.kind === 'damaged') throw run.stored.error

  await record.open()
  await run.scores.open()
  await serveRunFiles(run, host)

  peer.cleanup.add(() => run.termCleanup.run())
  peer.cleanup.add(() => run.learnerCleanup.run())
  return run
}

/** Describes the inputs of the round that `asker` names, or else this member's newest model. */
async function attest(
  kept: KeptState,
  record: RecordKeeper,
  { round, entering }: AttestationQuestion,
  asker: PeerId,
): Promise<AttestationAnswer> {
  const { latest, returns } = kept
  if (round !== undefined) return returns?.rounds.attest(round) ?? {}

  if (entering !== undefined) returns?.base.noteReturn(asker, entering)
  const attestation = latest && (await attestationOf(latest))
  // A step may end while the model is hashed. The answer would then pair the old model with the new step's record.
  if (latest !== kept.latest) return attest(kept, record, {}, asker)

  const model = attestation && { ...attestation, lacking: record.lacking?.slice(-maxAttestedRanges) }
  return { model, unawareStep: returns?.base.unawareStep }
}

async function serveRunFiles(run: MemberRun, host: Host): Promise<void> {
  const { peer, served } = run
  const { settings } = run.swarm
  const scriptModel = sendsScriptModel(settings) ? scriptModelPath(peer.data) : undefined
  const firstModel = run.ownFirstModel ? ownFirstModelPath(peer.data) : scriptModel
  const facts = hasScriptStatistics(settings) ? statisticsPath(peer.data) : undefined

  const read = handoverFiles(peer.data, served, firstModel, facts)
  const readBlocks = scriptModel && (await serveBlocks(host, scriptModel, settings.modelFile.bytes))
  await serveFiles(host, (name, at, blocks, request) => {
    if (blocks && readBlocks) return readBlocks(blocks, at)
    return name === 'final-weights' ? run.record.weights(at) : read(name, at, blocks, request)
  })
}
