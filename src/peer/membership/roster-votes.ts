/**
 * Counts the members' votes for changes of the current roster. When a majority has signed a change, adds it to the
 * history. This is a state machine without sockets and files.
 */
import type { Sign } from '../../gossip/announcement.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import {
  isSameProposal,
  type Proposal,
  type ProvenChange,
  type RosterChange,
  type RosterVote,
} from './roster-change.ts'
import { findProposalProblem, hasMember, type RosterHistory } from './roster-history.ts'

export interface VotesOptions {
  readonly self: PeerId
  readonly history: RosterHistory
  readonly sign: Sign
  /** Returns the roster changes that this member votes for. Called for each new roster, and by `renew`. */
  readonly supported: () => readonly Proposal[]
  /** Called when the roster or this member's votes may have changed. */
  readonly onChange: () => void
}

/** A proposed roster change that has no majority yet, with the signatures of its supporters. */
export interface OpenProposal {
  readonly proposal: Proposal
  readonly signatures: Map<PeerId, string>
}

export class RosterVotes {
  readonly history: RosterHistory
  readonly #options: VotesOptions
  /**
   * The valid votes of each member, including this peer's own votes.
   *
   * They are not stored, so a vote counts only if this daemon has connected to the voter since its start.
   */
  readonly #votes = new Map<PeerId, readonly RosterVote[]>()

  constructor(options: VotesOptions) {
    this.#options = options
    this.history = options.history
  }

  /** This member's votes. */
  get own(): readonly RosterVote[] {
    return this.#votes.get(this.#options.self) ?? []
  }

  get open(): OpenProposal[] {
    const open = new Map<string, OpenProposal>()
    for (const [peer, votes] of this.#votes)
      for (const { proposal, signature } of votes) {
        const key = `${proposal.out} ${proposal.in} ${proposal.end}`
        const signatures = open.get(key)?.signatures ?? new Map<PeerId, string>()
        open.set(key, { proposal, signatures: signatures.set(peer, signature) })
      }
    return [...open.values()]
  }

  isDecided(proposal: Proposal): boolean {
    return this.history.changes.some(({ change }) => isSameProposal(change, proposal))
  }

  /** Casts this member's votes again: signs each proposal that it supports, for the current version of the roster. */
  renew(): void {
    const { self, sign, supported, onChange } = this.#options
    const votes = supported().map((proposal) => {
      const signature = sign(this.history.bytesOf(this.#changeOf(proposal)))
      return { proposal, signature: Buffer.from(signature).toString('base64') }
    })
    this.takeVotes(self, votes)
    onChange()
  }

  /**
   * Replaces the stored votes of `peer`. Ignores votes for another version of the roster. No vote is lost this way,
   * because members vote again after every roster change.
   */
  takeVotes(peer: PeerId, votes: readonly RosterVote[]): void {
    const { current } = this.history
    if (!hasMember(current, peer)) return
    const isValid = ({ proposal, signature }: RosterVote) =>
      findProposalProblem(proposal, current) === undefined &&
      this.history.isSignedBy(peer, this.#changeOf(proposal), signature)
    this.#votes.set(peer, votes.filter(isValid))
    const decided = this.open.find(({ signatures }) => signatures.size >= current.majority)
    if (decided !== undefined)
      this.takeChange({ change: this.#changeOf(decided.proposal), signatures: [...decided.signatures] })
  }

  /** Adds a roster change to the history, if it is new and a majority of the members has signed it. */
  takeChange(proven: ProvenChange): void {
    if (this.history.add(proven) !== 'added') return
    this.#votes.clear()
    this.renew()
  }

  #changeOf(proposal: Proposal): RosterChange {
    return { ...proposal, after: [...this.history.current.latest] }
  }
}
