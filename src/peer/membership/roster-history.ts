/**
 * Computes the current roster by applying membership changes to the founder's roster.
 *
 * Each change carries its own proof, such as members' signatures, so all peers judge it alike. The order in which
 * changes arrive does not affect the roster. So members need no consensus: they only send each other the changes that
 * they have. See src/README.md.
 */
import { decodeAnnouncement, encodeAnnouncement, signatureOf } from '../../gossip/announcement.ts'
import { sameBytes } from '../../gossip/chunks.ts'
import type { Member, PeerId, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { maxMembers, maxRosterChanges } from '../limits/membership.ts'
import { type Roster, rosterDigest } from './roster.ts'
import {
  changeBytes,
  type Equivocation,
  type Proposal,
  type ProvenChange,
  type RosterChange,
} from './roster-change.ts'

export interface RosterMember extends Member {
  /**
   * The index of the member's share of the data, counted from 0. Undefined for a server.
   *
   * The index matters if the swarm splits one data set, such as MNIST, into a share for each original member. A member
   * that joins later can get an index beyond the last share. That index wraps around, so two members then train on the
   * same share.
   */
  readonly share: number | undefined
  /** The member whose place this member took. */
  readonly replaces?: PeerId
}

/** The roster that follows from a set of changes. */
export interface ChangedRoster {
  /** Sorted by peer id. */
  readonly members: readonly RosterMember[]
  /** The peers that were removed. They can never rejoin with the same key. */
  readonly removed: ReadonlySet<PeerId>
  /** The largest number of attackers among `members` that the swarm tolerates. */
  readonly f: number
  /**
   * The number of signatures needed to change the roster. Even if f signers are attackers, the remaining signers are a
   * majority of the honest members.
   */
  readonly majority: number
  readonly digest: Uint8Array
  /** The number of changes since the founder's roster. */
  readonly changes: number
  /** The sorted ids of the newest changes: those on which no other change builds, like the heads of a git history. */
  readonly latest: readonly string[]
  /** The last step, if the members have ended the run early. Of concurrent decisions, the latest step holds. */
  readonly end?: Step | undefined
}

export interface HistoryOptions {
  /** The roster that the founder signed. */
  readonly first: Roster
  /**
   * The role of members that join later.
   *
   * In protocols with servers, the servers vote, but only workers can be added, removed or replaced.
   */
  readonly role: string
  /** Returns f, the number of attackers that n members tolerate. All peers must compute the same f. */
  readonly maxAttackers: (n: number, gone: Iterable<PeerId>) => number
  /** Whether an honest member sends the same message to all members under `tag`. */
  readonly isForAll: (tag: Tag, roster: ChangedRoster) => boolean
  readonly verify: (peer: PeerId, message: Uint8Array, signature: Uint8Array) => boolean
}

interface Entry {
  readonly id: string
  readonly proven: ProvenChange
  /** How many changes lead up to this entry on the longest path, including the entry's own change. */
  readonly depth: number
}

export class RosterHistory {
  readonly #options: HistoryOptions
  readonly #entries = new Map<string, Entry>()
  #current: ChangedRoster

  constructor(options: HistoryOptions) {
    this.#options = options
    this.#current = this.#rosterOf([])
  }

  /** The current roster. The getter returns the same object until a change is added. */
  get current(): ChangedRoster {
    return this.#current
  }

  /** All roster changes. Each comes after the changes on which it builds, so `add` accepts them in this order. */
  get changes(): ProvenChange[] {
    return Array.from(this.#entries.values(), ({ proven }) => proven)
  }

  /**
   * Adds a roster change if it is new and has a valid proof, such as a majority's signatures. The changes that it
   * builds on (`change.after`) must be added first.
   */
  add(proven: ProvenChange): 'added' | 'known' | 'invalid' {
    const id = toHex(sha256(this.bytesOf(proven.change)))
    if (this.#entries.has(id)) return 'known'
    if (this.#entries.size >= maxRosterChanges || !this.#isProven(proven)) return 'invalid'
    const depth = 1 + Math.max(0, ...proven.change.after.map((id) => this.#entries.get(id)?.depth ?? 0))
    this.#entries.set(id, { id, proven, depth })
    this.#current = this.#rosterOf([...this.#entries.values()])
    return 'added'
  }

  /** The bytes of `change` that members sign. */
  bytesOf(change: RosterChange): Uint8Array {
    return changeBytes(this.#options.first.run, change)
  }

  /** Whether `signature`, in base64, is `peer`'s signature of `change`. */
  isSignedBy(peer: PeerId, change: RosterChange, signature: string): boolean {
    return this.#options.verify(peer, this.bytesOf(change), Buffer.from(signature, 'base64'))
  }

  /** Whether `peer` may be removed because it signed two different payloads under the same tag. */
  isEquivocation(peer: PeerId, proof: Equivocation): boolean {
    const roster = this.#rosterAfter(proof.after)
    return roster !== undefined && this.#mayLoseAttackers(roster) && this.provenTag(peer, proof) !== undefined
  }

  /** Returns the tag under which `peer` signed two different announcements; undefined if they prove no fault. */
  provenTag(peer: PeerId, { after, first, later }: Equivocation): Tag | undefined {
    const roster = this.#rosterAfter(after)
    if (roster === undefined || !hasMember(roster, peer)) return undefined
    const [a, b] = [first, later].map((text) => {
      const announcement = decodeAnnouncement(encodeAnnouncement(Buffer.from(text, 'base64')))
      if (announcement === undefined) return undefined
      const { envelope, signed } = announcement
      const { message, signature } = signatureOf(signed)
      const isOfRoster = envelope.from === peer && sameBytes(envelope.rosterDigest, roster.digest)
      return isOfRoster && this.#options.verify(peer, message, signature) ? envelope : undefined
    })
    if (a === undefined || b === undefined || formatTag(a.tag) !== formatTag(b.tag)) return undefined
    // Step 0 is not reserved on disk, so an honest member that restarts may sign other messages of it.
    const isFault = a.tag.step > 0 && !sameBytes(a.digest, b.digest) && this.#options.isForAll(a.tag, roster)
    return isFault ? a.tag : undefined
  }

  /**
   * Whether it is safe to remove proven attackers from this roster without a vote.
   *
   * A removal leaves one attacker fewer, but a smaller swarm may also tolerate fewer attackers. Suppose that 7 members
   * tolerate 2 attackers, and 6 members tolerate none. One attacker could then get itself removed on purpose, and the
   * other could overpower the swarm. So after any k of the f attackers are gone, the swarm must still tolerate f - k.
   */
  #mayLoseAttackers({ members, removed, f }: ChangedRoster): boolean {
    for (let gone = 1; gone < f; gone++)
      if (this.#options.maxAttackers(members.length - gone, removed.keys()) < f - gone) return false
    return true
  }

  #isProven(proven: ProvenChange): boolean {
    const { change } = proven
    if ('equivocation' in proven) {
      // Such a removal follows no change, so it has one id. Otherwise an attacker could remove itself again and again.
      const isRemoval =
        (change.in ?? change.end) === undefined &&
        change.after.length === 0 &&
        !isServer(this.#current, change.out)
      return isRemoval && change.out !== undefined && this.isEquivocation(change.out, proven.equivocation)
    }
    const roster = this.#rosterAfter(change.after)
    if (roster === undefined || findProposalProblem(change, roster) !== undefined) return false
    const { signatures } = proven
    if (new Map(signatures).size < Math.max(signatures.length, roster.majority)) return false
    return signatures.every(([peer, text]) => hasMember(roster, peer) && this.isSignedBy(peer, change, text))
  }

  /**
   * Returns the roster that results from applying the changes in `latest` and all their predecessors. Returns undefined
   * if any of these changes is unknown.
   */
  #rosterAfter(latest: readonly string[]): ChangedRoster | undefined {
    const ids = new Set(latest)
    const entries: Entry[] = []
    for (const id of ids) {
      const entry = this.#entries.get(id)
      if (entry === undefined) return undefined
      entries.push(entry)
      for (const earlier of entry.proven.change.after) ids.add(earlier)
    }
    return this.#rosterOf(entries)
  }

  #rosterOf(entries: readonly Entry[]): ChangedRoster {
    const { first, role, maxAttackers } = this.#options
    const changes = entries
      .toSorted((a, b) => a.depth - b.depth || (a.id < b.id ? -1 : 1))
      .map(({ proven }) => proven.change)
    const { members, removed } = applyChanges(first.members, changes, role)
    const ids = entries.map(({ id }) => id).sort()
    const followed = new Set(changes.flatMap(({ after }) => after))
    const f = maxAttackers(members.length, removed.keys())
    return {
      members,
      removed,
      f,
      changes: ids.length,
      majority: Math.floor((members.length + f) / 2) + 1,
      digest: ids.length === 0 ? rosterDigest(first) : sha256(rosterDigest(first), ...ids),
      latest: ids.filter((id) => !followed.has(id)),
      end: Math.max(0, ...changes.map(({ end = 0 }) => end)) || undefined,
    }
  }
}

/**
 * Applies `changes` to the founder's list of members. Returns the resulting members and the removed peers.
 *
 * Also gives each member that trains a share index: 0, 1, 2, and so on. If the swarm splits one data set, such as
 * MNIST, the index selects the member's part. A member that replaces another inherits its index. Any other new member
 * gets the lowest unused index.
 */
function applyChanges(first: readonly Member[], changes: readonly Proposal[], role: string) {
  let shares = 0
  const members = new Map<PeerId, RosterMember>(
    first.map((member) => [member.peer, { ...member, share: member.role === role ? shares++ : undefined }]),
  )
  const removed = new Set<PeerId>()
  for (const { out, in: peer } of changes) {
    let share = members.get(out ?? '')?.share ?? 0
    if (out !== undefined) {
      members.delete(out)
      removed.add(out)
    }
    if (peer === undefined || members.has(peer) || removed.has(peer)) continue
    const taken = new Set(Array.from(members.values(), (member) => member.share))
    while (taken.has(share)) share++
    members.set(peer, { peer, role, share, ...(out !== undefined && { replaces: out }) })
  }
  return { members: [...members.values()].sort((a, b) => (a.peer < b.peer ? -1 : 1)), removed }
}

export function hasMember({ members }: ChangedRoster, peer: PeerId): boolean {
  return members.some((member) => member.peer === peer)
}

function isServer({ members }: ChangedRoster, peer: PeerId | undefined): boolean {
  return members.some((member) => member.peer === peer && member.share === undefined)
}

/** The number of members that `roster` has after the proposed change. */
export function sizeAfter(proposal: Proposal, { members }: ChangedRoster): number {
  return members.length + Number(proposal.in !== undefined) - Number(proposal.out !== undefined)
}

/** The reason why a proposal does not fit the roster, for an error message. Undefined if it fits. */
export function findProposalProblem(proposal: Proposal, roster: ChangedRoster): string | undefined {
  const { out, in: peer } = proposal
  if (proposal.end !== undefined)
    return (out ?? peer ?? roster.end) === undefined ? undefined : 'a run ends once, and with its members'
  if (out === undefined && peer === undefined) return 'the change names no peer'
  if (out !== undefined && !hasMember(roster, out)) return `${out} is not a member`
  if (isServer(roster, out)) return `${out} is a server, and the servers of a run are fixed`
  if (peer !== undefined && hasMember(roster, peer)) return `${peer} is a member already`
  if (peer !== undefined && roster.removed.has(peer))
    return `${peer} was removed, and needs a new key to return`
  const size = sizeAfter(proposal, roster)
  const least = 1 + roster.members.filter(({ share }) => share === undefined).length
  return size < least || size > maxMembers
    ? `a swarm has ${least} to ${maxMembers} members, not ${size}`
    : undefined
}
