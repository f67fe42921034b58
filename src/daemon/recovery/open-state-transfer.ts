/** Connects `resumeModel` to a member's connections and to the settings of its swarm. */

import type { Witnesses } from '../../local-steps/returning/recent-rounds.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { Mesh, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { Quorums } from '../../messaging/quorums.ts'
import { lastPauseMs, maxAttestationGraceMs, minAttestationGraceMs } from '../../peer/limits.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { AskForAttestation } from '../../peer/services/attestations.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { maxAttackersByRole, peersWithRole } from '../../protocols/roles.ts'
import { pausesInOutage } from '../../swarm-file/pausing.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { type ModelHoldersOptions, modelHolders } from '../recovery/model-holders.ts'
import type { StepModel } from '../recovery/model-source.ts'
import type { StateTransfer } from '../recovery/rejoin.ts'
import { keeping, resumeModel } from '../recovery/resume-model.ts'

export interface StateTransferOptions {
  readonly swarm: KnownSwarm
  readonly mesh: Mesh
  readonly greeter: Greeter
  readonly fetchFile: FetchFile
  readonly askForAttestation: AskForAttestation
  readonly connected: ModelHoldersOptions['connected']
}

export function openStateTransfer(options: StateTransferOptions, log: Log): StateTransfer {
  const { swarm, mesh, askForAttestation: ask } = options
  const { protocol, plan, settings } = swarm
  const { self, scratch } = mesh
  const holding = peersWithRole(mesh.members, protocol.resultRole)
  // A worker gets the model from its servers in every step.
  if (!holding.includes(self)) return async (own) => keeping(own)

  const witnesses = witnessesOf(options)
  const { trainers, f, clock } = witnesses
  const peers = holding.filter((peer) => peer !== self)
  // Under a `handover`, a lone server may have nobody to ask for the earlier run's model.
  const oldestStep = protocol.recovery?.kind === 'handover' ? 0 : (settings.continues?.step ?? 0)
  const stateVectors = stateVectorCount(plan.serverOptimiser)
  const common = {
    ...witnesses,
    stateVectors,
    scratch,
    minMbitPerSecond: settings.synchrony.minMbitPerSecond,
    holders: modelHolders({ ...options, peers, ask, dimension: plan.dimension, stateVectors, clock }),
    patienceMs: settings.limits.readyTimeoutMs,
    // Only local steps send updates that are relative to a common model.
    needsSameModel: protocol.recovery?.kind === 'catch-up',
    oldestStep,
  }
  return async (own, request) => {
    for (let attempt = 0; ; attempt++) {
      const { model, ...learned } = await resumeModel(own, { ...common, ...request })
      if (model.step >= oldestStep || learned.isSuperseded)
        return { ...learned, model: model === own ? own : inSharedMemory(model, mesh) }
      // In a continued run, the initial model is no choice.
      const holders = learned.claims.filter(({ step }) => step >= oldestStep).map(({ peer }) => peer)
      if (attempt === 0)
        log.warn(
          ...logLineOf(daemonError({ code: 'DAEMON_FEW_HOLDERS', step: oldestStep, holders, needed: f + 1 })),
        )
      request.onMissing(
        trainers.filter((peer) => peer !== self && !holders.includes(peer)),
        true,
      )
      await clock.sleep(lastPauseMs, { signal: request.signal })
    }
  }
}

export function witnessesOf(options: StateTransferOptions): Witnesses {
  const { swarm, mesh, greeter, connected } = options
  const { protocol, plan, settings } = swarm
  const holding = peersWithRole(mesh.members, protocol.resultRole)
  const f = maxAttackersByRole(protocol, plan.f)(protocol.resultRole)
  const { trainers, allButF } = new Quorums(holding, { f, evaluators: plan.evaluators })
  return {
    self: mesh.self,
    trainers,
    f,
    quorum: Math.min(quorumOf(swarm, holding), allButF),
    ask: options.askForAttestation,
    isConnected: (peer) => connected().has(peer),
    firstStepOf: (peer) => greeter.states.get(peer)?.from ?? 0,
    graceMs: graceOf(settings.synchrony.deadlineMs),
    clock: mesh.clock,
  }
}

/** The others wait for a returning member only until their deadline, so its own waits must be shorter. */
function graceOf(deadlineMs: Milliseconds | 'auto'): Milliseconds {
  return Math.min(Math.max(fixedDeadlineMs(deadlineMs) / 4, minAttestationGraceMs), maxAttestationGraceMs)
}

/** Returns how many members a step needs. Under the protocols with a `handover`, some members go on alone. */
function quorumOf({ protocol, plan, settings }: KnownSwarm, members: readonly PeerId[]): number {
  if (protocol.recovery?.kind === 'handover') return 1
  const wait = { policy: settings.synchrony.policy, pauses: pausesInOutage(settings) }
  return new Quorums(members, plan).forRound(wait, 2 * plan.f + 1).quorum
}

/** A member that streams lets another thread read its model. */
function inSharedMemory(model: StepModel, { scratch }: Mesh): StepModel {
  if (scratch === undefined || model.parameters.buffer instanceof SharedArrayBuffer) return model
  const parameters = new Float32Array(scratch.allocate(model.parameters.byteLength))
  parameters.set(model.parameters)
  return { ...model, parameters }
}
