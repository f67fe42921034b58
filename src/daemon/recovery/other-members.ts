/** Connects the parts with which a member asks the others for their model. */
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { peersWithRole } from '../../protocols/roles.ts'
import { traitsOf } from '../../protocols/traits.ts'
import type { LatestModel } from './latest-model.ts'
import { type ModelHolders, modelHolders } from './model-holders.ts'
import { openStateTransfer, witnessesOf } from './open-state-transfer.ts'
import type { OpenRecoveryOptions, RecoveringPeer } from './recovery-inputs.ts'
import { keepUnconfirmedModel, reportDisagreement } from './report-disagreement.ts'
import type { StateTransfer } from './state-transfer.ts'
import type { StepLengths } from './step-lengths.ts'

export interface OtherMembers {
  readonly witnesses: Witnesses
  readonly holders: ModelHolders
  readonly transfer: StateTransfer
}

export function otherMembersOf(
  { data, log }: RecoveringPeer,
  options: OpenRecoveryOptions,
  { latest, lengths }: { readonly latest: LatestModel; readonly lengths: StepLengths | undefined },
): OtherMembers {
  const { swarm, mesh, record, askForAttestation, fetchFile } = options
  const { protocol, plan } = swarm
  const { greeter } = mesh

  const witnesses = witnessesOf({
    swarm,
    mesh,
    greeter,
    askForAttestation,
    isConnected: (peer) => record.exchange.connected().has(peer),
  })
  const holders = modelHolders({
    ...witnesses,
    dimension: plan.dimension,
    stateVectors: stateVectorCount(plan.serverOptimiser),
    peers: peersWithRole(mesh.members, protocol.resultRole).filter((peer) => peer !== mesh.self),
    fetchFile,
  })
  const download = openStateTransfer(options, witnesses, holders, log)

  const transfer: StateTransfer = async (own, request) => {
    const resumption = await download(own, request)

    const files = { data, log, saveOwn: () => latest.write(own) }
    // Under the other protocols, honest members' models usually differ.
    const { needsSameModel } = traitsOf(protocol)
    const isOutvoted = needsSameModel && resumption.model !== own && resumption.model.step <= own.step
    await keepUnconfirmedModel(resumption.claims, witnesses, { ...files, isOutvoted })
    if (needsSameModel) await reportDisagreement(resumption.claims, witnesses, files)

    latest.noteTransfer(own, resumption.model)
    // The wait for the others must not make the next step look long.
    lengths?.beginStep()
    return resumption
  }

  return { witnesses, holders, transfer }
}
