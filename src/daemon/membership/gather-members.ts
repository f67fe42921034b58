/**
 * Gathers the members of a swarm. The founder admits members until the swarm is complete, and a joiner requests
 * admission.
 */

import type { PeerId } from '../../messaging/mesh.ts'
import type { Identity } from '../../peer/identity.ts'
import { maxAddresses } from '../../peer/limits/network.ts'
import { join } from '../../peer/membership/admission-client.ts'
import type { AddressBook, CompleteSwarm } from '../../peer/membership/admission-frames.ts'
import { AdmissionServer } from '../../peer/membership/admission-server.ts'
import { joinAsListed } from '../../peer/membership/join-as-listed.ts'
import { findLostRoster } from '../../peer/membership/lost-roster.ts'
import type { RosterHistory } from '../../peer/membership/roster-history.ts'
import { isSummarised } from '../../results/dashboard/large-swarm.ts'
import { allowsAbsence } from '../../settings/swarm-file/absent-members.ts'
import { canChangeRoster, historyOf, requireAdmitted } from '../../settings/swarm-file/resize-swarm.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { keepForeignResults } from '../state/kept-results.ts'
import { continueLocalTensors } from '../state/local-tensors.ts'
import {
  type ChangeRequest,
  readChanges,
  type StoredMembership,
  writeMembership,
} from '../state/state-directory.ts'
import type { KnownSwarm } from './find-swarm.ts'
import {
  type MemberNames,
  type MemberNamesOptions,
  openMemberNames,
  readSignedNames,
} from './member-names.ts'
import { countOthers, describeOthers } from './show-members.ts'
import { stoppedJoinerLog } from './stopped-joiner.ts'

export interface GatherMembersOptions extends MemberNamesOptions {
  readonly swarm: KnownSwarm
  readonly identity: Identity
  /** The address of the member from which a joiner requests admission, as a multiaddr. */
  readonly address?: string
  /** Called with the number of members that have joined so far, and at the founder with the listed peers that have not. */
  readonly onPresent: (present: number, absent?: readonly PeerId[]) => void
  /** Called when a peer that is not a member violates the admission protocol. */
  readonly onProblem: (problem: CodedError) => void
  /** Called if this founder gets back the roster that it had lost, before it stores that. */
  readonly onLostRoster?: (() => Promise<void>) | undefined
  readonly signal: AbortSignal
}

export interface GatheredSwarm {
  readonly membership: StoredMembership
  /** The roster with all changes that this peer knows. */
  readonly history: RosterHistory
  /** Roster changes that the operator requested before this peer restarted, and that are still undecided. */
  readonly requests: readonly ChangeRequest[]
  /** Returns the addresses of the current members. */
  readonly addresses: () => AddressBook
  /** The same for the other members that are not connected. */
  readonly unreached: () => AddressBook
  readonly names: MemberNames
  /** The admission server. It keeps answering late joiners and returning members. */
  readonly server: AdmissionServer
}

/** Resolves when all members are known and the membership has been written to disk. */
export async function gatherMembers(options: GatherMembersOptions): Promise<GatheredSwarm> {
  const { swarm, identity, host, address, onPresent, onProblem } = options
  const { policy, peers } = swarm.settings.membership
  if (identity.peer === swarm.document.founder) onPresent(1, policy === 'listed' ? peers : [])
  // Members keep their names in a run that continues theirs.
  if (swarm.isContinuing)
    for (const { peer, name } of await readSignedNames(options.data)) options.names.set(peer, name)
  const isJoining = swarm.membership === undefined && identity.peer !== swarm.document.founder
  const show = (heading: string, shown: readonly PeerId[]) => {
    const isBrief = isSummarised(swarm.settings)
    if (isBrief) options.log.info(`${heading}: ${countOthers(swarm, shown, identity.peer)}`)
    for (const line of describeOthers(swarm, shown, identity.peer))
      options.log[isBrief ? 'debug' : 'info'](`${heading}: ${line}`)
  }
  if (isJoining && policy === 'listed')
    show('the swarm lists these other members', [swarm.document.founder, ...peers])
  const server = new AdmissionServer({
    names: options.names,
    host: host.node,
    identity,
    document: swarm.document,
    roles: swarm.roles,
    ...(swarm.roles.listed && { listed: swarm.roles.listed }),
    ...(allowsAbsence(swarm) && { maxAbsent: swarm.settings.f }),
    founderAddresses: (address?.split(',') ?? [])
      .filter((text) => text.endsWith(`/p2p/${swarm.document.founder}`))
      .slice(0, maxAddresses),
    onPresent,
    onProblem,
    onOtherFact: stoppedJoinerLog(swarm.settings, options.log),
  })
  host.gater.setExpected((peer) => server.isExpected(peer))
  if (swarm.membership === undefined) await server.open()
  const [membership, received] = swarm.membership
    ? [swarm.membership]
    : await completeMembership(server, options)
  const { roster } = membership.signed
  const { changes, requests } = await readChanges(options.data, roster.run)
  const history = historyOf(swarm, roster, [...(membership.changes ?? []), ...changes])
  // The addresses from the admission lack the members that have moved or were added since.
  const addressesOf = (peer: PeerId) => [
    ...new Set([...(host.links.known.get(peer) ?? []), ...(membership.addresses[peer] ?? [])]),
  ]
  const addresses = () =>
    Object.fromEntries(history.current.members.map(({ peer }) => [peer, addressesOf(peer)]))
  const unreached = () =>
    Object.fromEntries(
      Object.entries(addresses()).filter(([peer]) => peer !== host.self && !host.links.connection(peer)),
    )
  if (canChangeRoster(swarm)) server.follow({ history, addresses })
  const names = await openMemberNames(options, swarm.settings, membership, history, received ?? [])
  const members = history.current.members.map(({ peer }) => peer)
  if (isJoining) show('the other members are', members)
  server.settle({ ...membership, names: names.signed })
  await (swarm.membership === undefined ? server.announce() : server.open())
  return { membership, server, history, requests, addresses, unreached, names }
}

/**
 * Runs at the founder. Waits for the members, and returns the newly signed roster. If this founder has lost its state
 * directory, a member sends the earlier roster back, and the function returns that one.
 */
function foundOrRecover(
  server: AdmissionServer,
  { swarm, host, onLostRoster, signal }: GatherMembersOptions,
): Promise<CompleteSwarm> {
  const { document, roles } = swarm
  return withChildSignal(signal, async (signal) => {
    let lost: CompleteSwarm | undefined
    if (canChangeRoster(swarm))
      findLostRoster(host.node, {
        document,
        roles,
        f: swarm.settings.f + swarm.protocol.serverF,
        isWaiting: (peer) => server.isWaiting(peer),
        signal,
      }).then(
        (found) => {
          lost = found
          if (!signal.aborted) server.settle(found)
        },
        // The search ends when the swarm is complete.
        () => {},
      )
    const complete = await abortable(server.complete(), signal)
    if (complete.signed.roster.run === lost?.signed.roster.run) await onLostRoster?.()
    return complete
  })
}

async function completeMembership(
  server: AdmissionServer,
  options: GatherMembersOptions,
): Promise<[StoredMembership, CompleteSwarm['names']]> {
  const { swarm, data, host, address, name, onPresent, log, signal } = options
  const onRetry = (problem: CodedError) => log.warn(...logLineOf(problem))
  const { document, roles } = swarm
  const verify = (answer: CompleteSwarm) => requireAdmitted(swarm, answer, host.self)
  const ask = allowsAbsence(swarm) && roles.listed?.has(host.self) ? joinAsListed : join
  const complete =
    address === undefined
      ? await foundOrRecover(server, options)
      : await ask(host.node, { address, document, roles, name, verify, onPresent, onRetry, signal })
  const { signature, roster } = complete.signed
  // A member that was added keeps its port after a restart too.
  const own: AddressBook =
    complete.changes === undefined ? {} : { [host.self]: host.addresses().slice(0, maxAddresses) }
  const membership: StoredMembership = {
    document,
    signed: { signature, roster: { ...roster, members: [...roster.members] } },
    addresses: Object.fromEntries(
      Object.entries({ ...complete.addresses, ...own }).map(([peer, addresses]) => [peer, [...addresses]]),
    ),
    ...(complete.changes && { changes: [...complete.changes] }),
    hasBegun: false,
  }
  await keepForeignResults(data, roster.run, log)
  if (swarm.isContinuing) await continueLocalTensors(data, swarm)
  await writeMembership(data, membership)
  return [membership, complete.names]
}
