/**
 * Manages the roster of a running daemon: votes for the changes that the operator requests, and stores changes once
 * they are decided.
 */
import type { Evidence } from '../../messaging/inbox.ts'
import type { PeerId, Step } from '../../messaging/mesh.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxOpenVotes, maxRosterChanges } from '../../peer/limits/membership.ts'
import {
  type Equivocation,
  isSameProposal,
  type Proposal,
  proposalId,
} from '../../peer/membership/roster-change.ts'
import {
  type ChangedRoster,
  findProposalProblem,
  hasMember,
  type RosterHistory,
  sizeAfter,
} from '../../peer/membership/roster-history.ts'
import { RosterSync } from '../../peer/membership/roster-sync.ts'
import { RosterVotes } from '../../peer/membership/roster-votes.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { canChangeRoster, resizeSwarm } from '../../settings/swarm-file/resize-swarm.ts'
import { assessSwarm, type ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { toHex } from '../../util/digest.ts'
import type { Log } from '../../util/log.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { daemonError } from '../errors.ts'
import type { ChangeRequest, StoredChanges } from '../state/state-directory.ts'
import type { ChangeAnswer, RosterControl } from '../status/control-socket.ts'

export interface RosterServiceOptions {
  readonly host: Host
  /** The swarm as its founder described it. */
  readonly swarm: ResolvedSwarm
  readonly history: RosterHistory
  /** The undecided changes that the operator requested before this peer restarted. */
  readonly requests: readonly ChangeRequest[]
  readonly store: (state: Omit<StoredChanges, 'run'>) => Promise<void>
  /** Called when this peer is no longer a member. `successor` is the member that replaced it, if any. */
  readonly onRemoved: (successor: PeerId | undefined) => void
  readonly log: Log
}

/** The abort reason of the signal `RosterService.outdated`. */
export const rosterChanged = new DOMException('the roster has changed', 'AbortError')

/** How long a removed member stays connected, so that it learns of its removal. */
const farewellMs = 10_000

export class RosterService implements Pick<RosterControl, 'request' | 'withdraw'> {
  readonly #options: RosterServiceOptions
  readonly #votes: RosterVotes
  readonly #sync: RosterSync
  readonly #proofs = new Map<PeerId, Equivocation>()
  /** The proofs that suffice for a removal. */
  readonly #equivocations = new Map<PeerId, Equivocation>()
  #requests: readonly ChangeRequest[]
  #end: Step | undefined
  #current: ChangedRoster
  #outdated = new AbortController()
  #collectEvidence = () => {}
  #stored = Promise.resolve()

  constructor(options: RosterServiceOptions) {
    const { host, history } = options
    this.#options = options
    this.#requests = options.requests
    this.#current = history.current
    this.#votes = new RosterVotes({
      self: host.self,
      sign: host.sign,
      history,
      supported: () =>
        [...this.#reviewRequests(), ...(this.#end ? [{ end: this.#end }] : [])].slice(-maxOpenVotes),
      onChange: () => this.#onChange(),
    })
    this.#sync = new RosterSync(host, this.#votes)
  }

  get current(): ChangedRoster {
    return this.#current
  }

  /** A signal that aborts at the next change of the roster. */
  get outdated(): AbortSignal {
    return this.#outdated.signal
  }

  async open(): Promise<void> {
    this.#admitMembers()
    if (!canChangeRoster(this.#options.swarm)) return
    await this.#sync.open()
    this.#votes.renew()
  }

  /**
   * Stops exchanging votes, and resolves when all roster changes are on disk. A peer that was removed from the roster
   * first finishes its pending sends: the others may still need its vote to complete the removal.
   */
  async close(): Promise<void> {
    if (!hasMember(this.#current, this.#options.host.self)) await this.#sync.flush(farewellMs)
    this.#sync.close()
    await this.#stored
  }

  /**
   * Tells this service where to find proof that a member of `roster` signed two different messages under one tag. The
   * operator can use such proof to remove the member.
   */
  setEvidenceSource(roster: ChangedRoster, read: () => readonly Evidence[]): void {
    const base64 = (proof: Uint8Array | undefined) => Buffer.from(proof ?? []).toString('base64')
    this.#collectEvidence()
    this.#collectEvidence = () => {
      for (const { peer, first, later } of read()) {
        const equivocation = {
          after: [...roster.latest],
          first: base64(first.proof),
          later: base64(later.proof),
        }
        const { history } = this.#options
        if (!this.#proofs.has(peer) && history.provenTag(peer, equivocation))
          this.#proofs.set(peer, equivocation)
        if (!this.#equivocations.has(peer) && history.isEquivocation(peer, equivocation))
          this.#equivocations.set(peer, equivocation)
      }
    }
  }

  /** The proofs of equivocation that this process has collected. */
  proofs(): ReadonlyMap<PeerId, Equivocation> {
    this.#collectEvidence()
    return this.#proofs
  }

  async request(request: ChangeRequest): Promise<ChangeAnswer> {
    const { proposal } = request
    const { swarm } = this.#options
    const before = this.#current
    const wasDecided = this.#votes.isDecided(proposal) && !before.removed.has(proposal.in ?? '')
    if (!wasDecided) this.#support(request)
    await this.#store()
    const { plan } = resizeSwarm(
      swarm,
      sizeAfter(wasDecided ? {} : proposal, before) - swarm.roles.servers.length,
      [...before.removed.keys(), proposal.out],
    )
    const open = this.#votes.open.find((one) => isSameProposal(one.proposal, proposal))
    const { standing, sentence } = assessSwarm({ ...swarm, plan })
    return {
      id: proposalId(proposal),
      isDecided: this.#votes.isDecided(proposal),
      signed: open?.signatures.size ?? 0,
      needed: this.#current.majority,
      standing: sentence,
      outsideProof: standing !== 'proven',
    }
  }

  async withdraw(id: string): Promise<void> {
    const kept = this.#requests.filter(({ proposal }) => proposalId(proposal) !== id)
    if (kept.length === this.#requests.length)
      throw badChange(`this member has no open vote with the id ${id}`)
    this.#requests = kept
    this.#votes.renew()
    await this.#store()
  }

  /** Signs that the run ends with `step`, in place of an earlier step. */
  voteForEnd(step: Step | undefined): void {
    this.#end = step
    this.#votes.renew()
  }

  /** Returns the roster section of the daemon's status, or undefined if this swarm's roster cannot change. */
  status(): DaemonStatus['roster'] {
    if (!canChangeRoster(this.#options.swarm)) return undefined
    this.#collectEvidence()
    const { digest, majority, members } = this.#current
    const named = (proposal: Proposal) => ({ id: proposalId(proposal), out: proposal.out, in: proposal.in })
    return {
      digest: toHex(digest),
      needed: majority,
      changes: this.#options.history.changes.flatMap(({ change }) => (change.end ? [] : named(change))),
      proposals: this.#votes.open
        .filter(({ proposal }) => !proposal.end)
        .map((open) => ({
          ...named(open.proposal),
          signers: [...open.signatures.keys()],
        })),
      shares: Object.fromEntries(
        members.flatMap(({ peer, share }) => (share === undefined ? [] : [[peer, share]])),
      ),
      equivocators: [...this.#equivocations.keys()],
      command: medoidCommand('members'),
    }
  }

  #support(request: ChangeRequest): void {
    const { proposal } = request
    this.#collectEvidence()
    const refusal = this.#refusalOf(request)
    if (refusal !== undefined) throw refusal
    const equivocation = this.#proofOf(proposal)
    if (equivocation !== undefined) {
      this.#votes.takeChange({ change: { ...proposal, after: [] }, equivocation })
      return
    }
    const others = this.#requests.filter((one) => !isSameProposal(one.proposal, proposal))
    if (others.length >= maxOpenVotes)
      throw badChange(`this member has ${maxOpenVotes} open votes, so withdraw one first`)
    this.#requests = [...others, request]
    this.#votes.renew()
  }

  #proofOf(proposal: Proposal): Equivocation | undefined {
    return proposal.in === undefined ? this.#equivocations.get(proposal.out ?? '') : undefined
  }

  /**
   * Checks a request against the current roster. Returns the reason why this peer refuses to vote for it, or undefined
   * if there is none.
   */
  #refusalOf({ proposal, outsideProof }: ChangeRequest): Error | undefined {
    const { swarm, history } = this.#options
    const { current, changes } = history
    if (!canChangeRoster(swarm)) return badChange(`the members of a run of ${swarm.protocol.text} are fixed`)
    if (changes.length >= maxRosterChanges) return badChange(`a run has at most ${maxRosterChanges} changes`)
    if (proposal.end !== undefined) return badChange('only the daemon chooses the last round')
    const obstacle = findProposalProblem(proposal, current)
    if (obstacle !== undefined) return badChange(obstacle)
    const gone = [...current.removed.keys(), proposal.out]
    const { plan } = resizeSwarm(swarm, sizeAfter(proposal, current) - swarm.roles.servers.length, gone)
    const guarantee = swarm.protocol.assess(plan)
    if (guarantee.standing === 'impossible') return guarantee.error
    if (outsideProof) return undefined
    if (guarantee.standing === 'outside-proof') return guarantee.error
    const before = current.f - swarm.protocol.serverF
    const attackersLeft = before - Number(this.#proofOf(proposal) !== undefined)
    if (plan.f >= attackersLeft) return undefined
    return daemonError({ code: 'DAEMON_WEAKER_ROSTER', n: plan.n, f: plan.f, before })
  }

  /**
   * Returns the roster changes that the operator has requested and that this peer still votes for. The roster may have
   * changed since a request was made. Requests that are impossible or unsafe under the current roster are dropped.
   */
  #reviewRequests(): Proposal[] {
    this.#requests = this.#requests.filter((request) => {
      const refusal = this.#refusalOf(request)
      if (refusal !== undefined && !this.#votes.isDecided(request.proposal))
        this.#options.log.warn(`a vote was withdrawn: ${refusal.message}`, {
          id: proposalId(request.proposal),
        })
      return refusal === undefined
    })
    return this.#requests.map(({ proposal }) => proposal)
  }

  #onChange(): void {
    const { history, log, host } = this.#options
    this.#sync.updateAll()
    if (history.current === this.#current) return
    this.#current = history.current
    const { members, f, removed, end } = this.#current
    const last = history.changes.at(-1)?.change
    if (last?.end) log.info('the members end the run early', { step: end })
    else log.info('the roster has changed', { out: last?.out, in: last?.in, members: members.length, f })
    this.#admitMembers()
    for (const connection of host.node.getConnections())
      if (removed.has(connection.remotePeer.toString()))
        setTimeout(() => connection.abort(new Error('the member was removed')), farewellMs).unref()
    void this.#store()
    const outdated = this.#outdated
    this.#outdated = new AbortController()
    outdated.abort(rosterChanged)
  }

  #admitMembers(): void {
    const { host, onRemoved } = this.#options
    const { members } = this.#current
    const peers = new Set(members.map(({ peer }) => peer))
    host.setMembers((peer) => peers.has(peer))
    if (!peers.has(host.self)) onRemoved(members.find(({ replaces }) => replaces === host.self)?.peer)
  }

  /**
   * Saves the decided roster changes, and the operator's requests that are still undecided. A failure is only logged:
   * after a restart, the other members resend any decided change that this peer lacks.
   */
  #store(): Promise<void> {
    const { store, history, log } = this.#options
    this.#stored = this.#stored
      .then(() => store({ changes: history.changes, requests: [...this.#requests] }))
      .catch((error: Error) =>
        log.warn('the votes of this member could not be saved', { reason: error.message }),
      )
    return this.#stored
  }
}

function badChange(reason: string): Error {
  return daemonError({ code: 'DAEMON_BAD_CHANGE', reason })
}
