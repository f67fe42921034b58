/** Opens the mesh once all members have joined. Connects to them, and limits how much each may send. */

import { faultKinds, spoilsMessage } from '../../messaging/fault.ts'
import type { InboxLimits } from '../../messaging/inbox.ts'
import type { DescribeTag, Fault, Member, PeerId, Step } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import type { WaitTimes } from '../../messaging/waiting/wait-times.ts'
import { keepConnected } from '../../peer/host/connections.ts'
import type { Host } from '../../peer/host/host.ts'
import { createLibp2pMesh, type Libp2pMesh } from '../../peer/libp2p-mesh.ts'
import type { AddressBook } from '../../peer/membership/admission-frames.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import type { ChangedRoster } from '../../peer/membership/roster-history.ts'
import type { PayloadMemory } from '../../peer/pull/payload.ts'
import { maxRendezvousBytes } from '../../protocols/rendezvous.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { canChangeRoster } from '../../settings/swarm-file/resize-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { sha256 } from '../../util/digest.ts'
import type { Log } from '../../util/log.ts'
import type { ScratchSpace } from '../../util/stored-data.ts'
import { dataAgreementTraffic, describeDataAgreement } from '../learner/agree-on-data.ts'
import { hasScriptStatistics } from '../learner/script-statistics.ts'
import type { FaultCounter, PeerFault } from '../status/throttled-warnings.ts'
import { roundOfTag } from './round-of-tag.ts'

export interface MeshOptions {
  readonly host: Host
  readonly roster: ChangedRoster
  readonly addresses: AddressBook
  readonly swarm: ResolvedSwarm
  /** Undefined for a swarm without a timetable. */
  readonly times: WaitTimes | undefined
  /**
   * Set only at an attacker, to its own id. It keeps the attacker from blaming itself when other members forward its
   * forged messages back to it, and lets it download models before it has its own.
   */
  readonly attacker?: PeerId
  /** Whether that attacker computes the honest members' model, and so should wait for its own. @default false */
  readonly sharesHonestView?: boolean
  /** The memory for received payloads. */
  readonly memory?: PayloadMemory
  /** Whether the mesh serves only the agreement on a script's statistics. Other members may train already. @default false */
  readonly isForStatistics?: boolean
  /** Temporary files for large payloads. Undefined if this peer keeps payloads in memory. */
  readonly scratch: ScratchSpace | undefined
  readonly faults: FaultCounter
  readonly drops: FaultCounter
  readonly log: Pick<Log, 'debug'>
  /** Called with the step of the other members when this peer is too far behind to catch up. */
  readonly onTooFarBehind: (step: Step) => void
}

export async function openMesh(options: MeshOptions, cleanup: Cleanup): Promise<Libp2pMesh> {
  const { host, roster, swarm, memory, faults, drops, onTooFarBehind, attacker, isForStatistics } = options
  const { settings, protocol } = swarm
  const { members } = roster
  const describe = describeTags(swarm, members)
  const mesh = await createLibp2pMesh({
    host,
    roster: isForStatistics ? { ...roster, digest: sha256('statistics', roster.digest) } : roster,
    describe: attacker === undefined ? waitingForGossip(describe, options) : forAttacker(describe, options),
    roundOf: attacker === undefined ? roundOfTag(swarm) : undefined,
    limits: inboxLimits(swarm),
    wire: { inlineLimit: settings.limits.inlineBytes },
    f: maxAttackersByRole(protocol, settings.f),
    ...(memory && { memory }),
    scratch: options.scratch,
    datagrams: !isForStatistics && protocol.isLossy === true,
    onFault: (fault) => {
      // Members leave the mesh of the statistics, and learn of a change of the roster, at different times.
      const isOfOtherRoster = fault.kind === 'GOSSIP_WRONG_ROSTER'
      const isEarly = isForStatistics && (fault.tag?.step ?? 0) > 0
      if (isEarly || (isOfOtherRoster && hasScriptStatistics(settings))) return
      if (isOfOtherRoster && canChangeRoster(swarm)) drops.add(memberFault(fault))
      else if (fault.peer !== attacker) faults.add(memberFault(fault))
    },
    onDropped: (fault) => drops.add(memberFault(fault)),
    onDownload: (sentence) => options.log.debug(sentence),
    onTooFarBehind,
  })
  cleanup.add(() => mesh.close())
  const connections = keepConnected(host, options.addresses)
  cleanup.add(() => connections.close())
  return mesh
}

function memberFault({ peer, kind, tag }: Fault): PeerFault {
  const evidence = tag && `first in round ${tag.step}, in its message ${formatTag(tag)}`
  const spoiltStep = spoilsMessage(kind) ? tag?.step : undefined
  return { peer, code: kind, message: faultKinds[kind][1], evidence, spoiltStep, isMember: true }
}

const agreesOnData = ({ modelKind, settings }: ResolvedSwarm) =>
  modelKind === 'file' || hasScriptStatistics(settings)

/** Describes all messages that the mesh accepts: the protocol's messages, and the messages before the first step. */
function describeTags(swarm: ResolvedSwarm, members: readonly Member[]): DescribeTag {
  const { settings, protocol, plan } = swarm
  const describe = protocol.describe(plan, members)
  if (!agreesOnData(swarm)) return describe
  const peers = members.map(({ peer }) => peer)
  const describeData = describeDataAgreement(peers, settings.f + protocol.serverF)
  return (tag) => (tag.step === 0 && describeData(tag)) || describe(tag)
}

/**
 * An attacker can leave a member out of its gossip, so that the others announce their models first. A timetable has room
 * for the relayed gradient, after which the member's own model is equal to theirs.
 */
function waitingForGossip(describe: DescribeTag, { swarm, times }: MeshOptions): DescribeTag {
  if (!swarm.plan.boundedTraffic || times === undefined) return describe

  return (tag) => {
    const description = describe(tag)
    return description?.follows ? { ...description, heldUpMs: times.messageMs / 4 } : description
  }
}

/** An attack reads every honest model, and may do so before it publishes its own. */
function forAttacker(describe: DescribeTag, { sharesHonestView }: MeshOptions): DescribeTag {
  return (tag) => {
    const description = describe(tag)
    if (!description?.isOftenEqual) return description
    if (sharesHonestView) return { ...description, decidedBy: undefined }
    return { ...description, overtakenBy: 1, follows: undefined, decidedBy: undefined }
  }
}

/** Besides the protocol's messages, each member publishes two: `ready` before training, and `done` after it. */
const rendezvousMessages = 2

/**
 * Returns the limits for the messages that the mesh holds from one member. Honest members never exceed these
 * limits.
 */
function inboxLimits(swarm: ResolvedSwarm): InboxLimits {
  const { settings, protocol, plan, roles, window } = swarm
  const { messages, bytes } = protocol.maxTraffic(plan, settings.training.steps)
  const steps = 2 * window + 1
  const f = settings.f + protocol.serverF
  const first = agreesOnData(swarm) ? dataAgreementTraffic(memberCount(roles), f) : { messages: 0, bytes: 0 }
  return {
    window,
    maxPendingPerPeer: steps * messages + rendezvousMessages + first.messages,
    maxPendingBytesPerPeer: steps * bytes + rendezvousMessages * maxRendezvousBytes + first.bytes,
  }
}
