/** Connects `resumeModel` to a member's connections and to the settings of its swarm. */

import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { Mesh, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { Quorums } from '../../messaging/quorums.ts'
import { maxAttestationGraceMs, minAttestationGraceMs } from '../../peer/limits/attestations.ts'
import { lastPauseMs } from '../../peer/limits/requests.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { AskForAttestation } from '../../peer/services/attestations.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { maxAttackersByRole, peersWithRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { pausesInOutage } from '../../settings/swarm-file/pausing.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import type { ModelHolders } from './model-holders.ts'
import type { StepModel } from './model-source.ts'
import { keeping, resumeModel, type StateTransfer } from './state-transfer.ts'

export interface StateTransferOptions {
  readonly swarm: ResolvedSwarm
  readonly mesh: Mesh
  readonly greeter: Pick<Greeter, 'states'>
  readonly askForAttestation: AskForAttestation
  readonly isConnected: Witnesses['isConnected']
}

export function openStateTransfer(
  { swarm, mesh }: Pick<StateTransferOptions, 'swarm' | 'mesh'>,
  witnesses: Witnesses,
  holders: ModelHolders,
  log: Log,
): StateTransfer {
  const { protocol, plan, settings } = swarm
  const { self, trainers, f, clock } = witnesses
  // A worker gets the model from its servers in every step.
  if (!peersWithRole(mesh.members, protocol.resultRole).includes(self)) return async (own) => keeping(own)

  const { handsOver, needsSameModel } = traitsOf(protocol)
  // Under a `handover`, a lone server may have nobody to ask for the earlier run's model.
  const oldestStep = handsOver ? 0 : (settings.continues?.step ?? 0)
  const common = {
    ...{ ...witnesses, holders, needsSameModel, oldestStep },
    stateVectors: stateVectorCount(plan.serverOptimiser),
    scratch: mesh.scratch,
    minMbitPerSecond: settings.synchrony.minMbitPerSecond,
    patienceMs: settings.limits.readyTimeoutMs,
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
  const { swarm, mesh, greeter, isConnected } = options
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
    isConnected,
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
function quorumOf({ protocol, plan, settings }: ResolvedSwarm, members: readonly PeerId[]): number {
  if (traitsOf(protocol).handsOver) return 1
  const wait = { policy: settings.synchrony.policy, pauses: pausesInOutage() }
  return new Quorums(members, plan).forRound(wait, 2 * plan.f + 1).quorum
}

/** A member that streams lets another thread read its model. */
function inSharedMemory(model: StepModel, { scratch }: Mesh): StepModel {
  if (scratch === undefined || model.parameters.buffer instanceof SharedArrayBuffer) return model
  const parameters = new Float32Array(scratch.allocate(model.parameters.byteLength))
  parameters.set(model.parameters)
  return { ...model, parameters }
}
