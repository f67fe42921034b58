/**
 * Errors about this peer's key, its network, and joining a swarm. For protocol violations by other members, see
 * messaging/fault.ts.
 */
import { wireVersion } from '../gossip/wire.ts'
import type { Verdict } from '../messaging/fault.ts'
import { type CodedError, createErrorFactory, type Sentences } from '../util/coded-error.ts'
import { formatDuration } from '../util/format.ts'
import { medoidCommand, quoteWord } from '../util/shell-command.ts'

export type AddressUse = 'join' | 'listen' | 'announce'

export type PeerProblem =
  // The key file.
  | { readonly code: 'PEER_KEY_EXISTS'; readonly path: string }
  | { readonly code: 'PEER_KEY_MISSING'; readonly path: string; readonly data: string }
  | { readonly code: 'PEER_KEY_NOT_WRITTEN'; readonly path: string; readonly reason: string }
  | { readonly code: 'PEER_KEY_EXPOSED'; readonly path: string }
  | { readonly code: 'PEER_KEY_UNREADABLE'; readonly path: string }
  // Joining a swarm.
  | { readonly code: 'PEER_FORGED_SWARM'; readonly founder: string }
  | {
      readonly code: 'PEER_WRONG_SWARM'
      readonly expected: string
      readonly found: string
      /** The founder's total, if its swarm continues this member's run. */
      readonly rounds?: number
    }
  | { readonly code: 'PEER_NOT_A_MEMBER_YET'; readonly self: string; readonly needed: number }
  | { readonly code: 'PEER_BAD_ROSTER'; readonly reason: string }
  | {
      readonly code: 'PEER_BAD_ADDRESS'
      readonly address: string
      readonly reason: string
      /** @default join */
      readonly use?: AddressUse
      /** Whether this peer goes on with the other addresses of the list. */
      readonly isLeftOut?: boolean
    }
  | { readonly code: 'PEER_UNREACHABLE'; readonly address: string; readonly reason: string }
  | {
      readonly code: 'PEER_WIRE_VERSION'
      readonly peer: string
      readonly ours: number
      readonly theirs: number
    }
  | { readonly code: 'PEER_BAD_ANSWER'; readonly peer: string; readonly reason: string }
  | { readonly code: 'PEER_ADMISSION_LOST'; readonly peer: string; readonly reason: string }
  | { readonly code: 'PEER_SWARM_FULL'; readonly peer: string }
  | { readonly code: 'PEER_NOT_LISTED'; readonly peer: string; readonly self: string }
  | { readonly code: 'PEER_KEPT_OUT'; readonly answer: string }
  | { readonly code: 'PEER_KEY_IN_USE'; readonly peer: string; readonly self: string }
  | { readonly code: 'PEER_NAME_TAKEN'; readonly name: string }
  | { readonly code: 'PEER_OTHER_SWARM'; readonly peer: string }
  // Admitting others.
  | { readonly code: 'PEER_BAD_REQUEST'; readonly peer: string; readonly reason: string }
  // The network.
  | { readonly code: 'PEER_OPEN_SWARM'; readonly option: string }
  | {
      readonly code: 'PEER_CANNOT_LISTEN'
      readonly addresses: string
      readonly reason: string
      readonly remedy?: string
    }
  | { readonly code: 'PEER_NO_PORT_MAPPING'; readonly reason: string }
  | { readonly code: 'PEER_BAD_PROXY'; readonly variable: string; readonly isIgnored: boolean }
  | {
      readonly code: 'PEER_LONG_WAIT'
      readonly peer: string
      readonly size: number | null
      readonly votes: number
      /** The limit on training, in a swarm with commitments. */
      readonly limitMs?: number
    }
  | {
      readonly code: 'PEER_SLOW_MEMBER'
      readonly peer: string
      readonly size: number
      readonly ms: number
      readonly othersMs: number
      readonly votes: number
      readonly limitMs?: number
    }
  | { readonly code: 'PEER_SLOW_TRANSFER'; readonly peer: string; readonly limitMs: number }
  | { readonly code: 'PEER_BAD_LIMITS'; readonly reason: string }
  | { readonly code: 'PEER_NOT_IN_ROSTER'; readonly self: string }
  | { readonly code: 'PEER_FOREIGN_KEY'; readonly peer: string }

const addressUses: Readonly<Record<AddressUse, { readonly name: string; readonly example: string }>> = {
  join: { name: 'an address to join', example: '/ip4/192.0.2.1/tcp/4001/p2p/12D3KooW...' },
  listen: { name: 'an address to listen on', example: '/ip4/0.0.0.0/tcp/4001' },
  announce: { name: 'an address that members can dial', example: '/dns4/example.org/tcp/4001' },
}

export const peerSentences: Sentences<PeerProblem> = {
  /** There is a key already, and medoid never replaces one. */
  PEER_KEY_EXISTS: ({ path }) =>
    `The key ${path} exists, and medoid never replaces a key. Use it, or choose another directory with --data.`,
  /** The key lies outside its state directory, and is not on this machine. */
  PEER_KEY_MISSING: ({ path, data }) =>
    `The key of ${data} is missing: ${path}. Copy it to that path from your backup or the earlier machine, or to ${data}/identity.key. If it is lost, use a new directory with --data, and let the members replace the old id.`,
  /** The folder for keys, beside the privacy ledgers, cannot be written. */
  PEER_KEY_NOT_WRITTEN: ({ path, reason }) =>
    `Cannot write the new key ${path}: ${reason}. Set XDG_STATE_HOME to a lasting folder, or choose a --data outside the working directory, which then holds its key itself.`,
  /** Other users can read the key. If somebody may have, make a new one. */
  PEER_KEY_EXPOSED: ({ path }) =>
    `Other users of this machine can read ${path}, and with this key they can act as this member. Run: chmod 600 ${quoteWord(path)} (on a disk without permissions, such as exFAT, mount it with umask=077)`,
  /** A member's key file is damaged or missing. */
  PEER_KEY_UNREADABLE: ({ path }) =>
    `${path} is missing or does not contain an Ed25519 key. Restore it from your backup, or join from a new directory and ask the members to run: medoid members replace OLD NEW`,
  /** The founder has not signed the swarm's settings. */
  PEER_FORGED_SWARM: ({ founder }) =>
    `The swarm description is not signed by its founder ${founder}. Join through another member.`,
  /** The swarm's id is not the requested one. */
  PEER_WRONG_SWARM: ({ expected, found, rounds }) =>
    rounds === undefined
      ? `The swarm id is ${found}, not ${expected}. Check --swarm-id and the address. With --rounds, the founder must have begun, with the same --rounds, --add and --drop.`
      : `The founder continues the run in another way than this member's command. Repeat the command with the founder's --rounds ${rounds}, and with the same --add and --drop as the founder. The swarm id is ${found}, not ${expected}.`,
  /**
   * The roster is invalid.
   *
   * It is not signed by the founder, belongs to another swarm, or has the wrong members or roles.
   */
  PEER_BAD_ROSTER: ({ reason }) => `The roster is invalid: ${reason}. Tell the founder.`,
  /**
   * The address can never work.
   *
   * Beside a usable address, this is only a warning.
   */
  PEER_BAD_ADDRESS: ({ address, reason, use = 'join', isLeftOut }) =>
    `"${address}" is not ${addressUses[use].name}: ${reason}. ${isLeftOut ? 'This member uses the other addresses.' : `An address looks like ${addressUses[use].example}`}`,
  /** No peer answers at the address, or one with another key. */
  PEER_UNREACHABLE: ({ address, reason }) =>
    `No member can be reached at ${address}: ${reason}. Check the address, and that the other member runs. If the run has ended without this member, leave this member running, and start the finished members again. medoid up keeps trying.`,
  /** The other peer uses another wire version. */
  PEER_WIRE_VERSION: ({ peer, ours, theirs }) =>
    `${peer} has ${theirs < ours ? 'an older' : 'a newer'} medoid: it speaks version ${theirs} of the wire protocol, and this member version ${ours}. Install the same release at all members, and start them again. A stopped run then goes on.`,
  /** The other peer broke the admission protocol. */
  PEER_BAD_ANSWER: ({ peer, reason }) =>
    `${peer} broke the admission protocol: ${reason}. Join through another member.`,
  /** The connection ended before the swarm was complete. */
  PEER_ADMISSION_LOST: ({ peer, reason }) =>
    `The connection to ${peer} ended before the swarm was complete: ${reason}. This daemon asks again until it is admitted or refused.`,
  /** The swarm is full, and its protocol takes no new members. */
  PEER_SWARM_FULL: ({ peer }) =>
    `The swarm of ${peer} already has all its members. Its founder must start a new one to admit more.`,
  /** Warning: The swarm is full, so this peer waits for the members' votes. */
  PEER_NOT_A_MEMBER_YET: ({ self, needed }) =>
    `This daemon is not a member yet, and waits until ${needed} members vote for it. If it takes a member's place, each of them runs: ${medoidCommand('members', 'replace', 'NAME', self)} and fills in that member's name. If it is a further member, each of them runs: ${medoidCommand('members', 'add', self)}`,
  /**
   * The remaining places are reserved for other peers.
   *
   * The swarm admits only listed peers, or keeps these places for peers with a fixed role.
   */
  PEER_NOT_LISTED: ({ peer, self }) =>
    `The remaining places in the swarm of ${peer} are reserved for listed peer ids. If you sent the founder another id, name the directory of that key with --data. Otherwise ask the founder to list ${self} and to start again.`,
  /**
   * A member refused this peer, although the swarm lists it.
   *
   * This concerns swarms with `membership.waitForAbsentMs`. With the address of another member, it is only a warning.
   */
  PEER_KEPT_OUT: ({ answer }) =>
    `The swarm lists this member, and yet it was not admitted (${answer}). Any member admits it once the roster is signed, so pass --join with the address of another member. Warn the other sites.`,
  /**
   * Another process with this key waits for the same swarm.
   *
   * A copied state directory causes that, for example.
   */
  PEER_KEY_IN_USE: ({ peer, self }) =>
    `Another process with the key of ${self} already waits for the swarm of ${peer}. Stop that process, or give this member a new directory with --data.`,
  /** Another member has this name, or a similar one. */
  PEER_NAME_TAKEN: ({ name }) =>
    `Another member has the name "${name}", or one that looks like it. Choose another one with --name.`,
  /** The other peer belongs to another swarm. */
  PEER_OTHER_SWARM: ({ peer }) =>
    `${peer} belongs to another swarm than the one requested. Join through a member of the right one.`,
  /** Warning: A peer sent an invalid request to join. */
  PEER_BAD_REQUEST: ({ peer, reason }) =>
    `${peer} sent an invalid admission request and was disconnected: ${reason}. You need not do anything.`,
  /**
   * The swarm lists no members, and an option of its founder would let other machines reach it.
   *
   * medoid cannot see a tunnel that ends on this machine.
   */
  PEER_OPEN_SWARM: ({ option }) =>
    `This swarm lists no members, so with ${option} a stranger could take its free places, read the updates and control the model. Let each joiner run medoid key, and list their ids: by medoid init --admit ID,ID,ID, or in the swarm file by policy: listed and peers. On a network that you control, you can pass --admit-anyone instead.`,
  /** This peer cannot listen on the address. */
  PEER_CANNOT_LISTEN: ({ addresses, reason, remedy = 'Choose another address or port with --listen' }) =>
    `Cannot listen on ${addresses}: ${reason}. ${remedy}.`,
  /** With `--upnp`, no router answered, or it refused. */
  PEER_NO_PORT_MAPPING: ({ reason }) =>
    `The router forwards no port to this member: ${reason}. Switch on UPnP in the router, or leave out --upnp: members relay for this member.`,
  /** Warning: `https_proxy` or `HTTPS_PROXY` is not a valid HTTP URL. */
  PEER_BAD_PROXY: ({ variable, isIgnored }) =>
    isIgnored
      ? `${variable} does not begin with http:// or https://, so WebSockets are dialled without the proxy. Write it as http://HOST:PORT`
      : `${variable} is not a valid URL, so no WebSocket can be dialled through it. Check its host and port. In a password, write # as %23, / as %2F, ? as %3F and % as %25`,
  /**
   * Warning: This peer waits past the deadline because of a member's claimed size.
   *
   * That member claimed at least ten times as many samples as a small member and then sent no update, or it repeatedly
   * reported no sample count.
   */
  PEER_LONG_WAIT: ({ peer, size, votes, limitMs }) =>
    `The swarm waits past its deadline for ${peer}, which ${size === null ? 'has not reported its data set size' : `claims ${size.toLocaleString('en')} samples, far more than others, but then sent no update`}. Nobody can check a size. ${howToWaitLess(votes, limitMs)}`,
  /**
   * Warning: A member trains slowly, or delays its update on purpose.
   *
   * It takes over four times what its size explains, or three quarters of the round limit.
   */
  PEER_SLOW_MEMBER: ({ peer, size, ms, othersMs, votes, limitMs }) =>
    `Rounds wait for ${peer}${size > 0 ? `, which claims ${size.toLocaleString('en')} samples` : ''}. It has taken at least ${formatDuration(ms)} so far, where the others took ${formatDuration(othersMs)}. That need not be a fault: ask its operator about its machine, link and data. ${howToWaitLess(votes, limitMs)}`,
  /**
   * Warning: A member's link is slow, or it withholds its update.
   *
   * Its update or model has taken three quarters of the time for a transfer, while those of a quorum have arrived.
   */
  PEER_SLOW_TRANSFER: ({ peer, limitMs }) =>
    `Rounds wait for the update or the model of ${peer}, which takes most of the ${formatDuration(limitMs)} that a transfer may take. That member withholds it, or its link is too slow. For a slow link, found the next swarm with a lower synchrony.minMbitPerSecond, or a longer deadline if it is fixed.`,
  /** The network limits contradict each other. */
  PEER_BAD_LIMITS: ({ reason }) =>
    `The network limits contradict each other: ${reason}. Correct the swarm file.`,
  /** The roster lacks this peer. */
  PEER_NOT_IN_ROSTER: ({ self }) =>
    `This daemon, ${self}, is not in the roster. Ask the founder for one that lists it.`,
  /** A peer id does not belong to an Ed25519 key. */
  PEER_FOREIGN_KEY: ({ peer }) =>
    `${peer} is not the id of an Ed25519 key. The ids of members start with 12D3KooW.`,
}

export const peerError = createErrorFactory(peerSentences)

/**
 * The reason why this peer refused a connection or stream. This peer logs the reason. The other side only sees that the
 * connection or stream closes.
 */
export type ConnectionRefusal =
  | { readonly code: 'PEER_NO_HANDSHAKE'; readonly address: string }
  | { readonly code: 'PEER_TOO_MANY_STRANGERS'; readonly peer: string; readonly address: string }
  | { readonly code: 'PEER_TOO_MANY_CONNECTIONS'; readonly peer: string; readonly address: string }
  | { readonly code: 'PEER_IDLE_STRANGER'; readonly peer: string }
  | { readonly code: 'PEER_FLOOD'; readonly peer: string; readonly what: string }
  | { readonly code: 'PEER_MEMBERS_ONLY'; readonly peer: string; readonly protocol: string }

export const refusalSentences: Sentences<ConnectionRefusal> = {
  /** Somebody connected without a valid handshake, as port scanners do. */
  PEER_NO_HANDSHAKE: ({ address }) =>
    `${address} connected without proving its identity. This is harmless unless it happens all the time.`,
  /** Too many peers that are not members are connected. */
  PEER_TOO_MANY_STRANGERS: ({ peer, address }) =>
    `${peer} at ${address} was disconnected because too many peers that are not members are connected. It can try again.`,
  /** A peer has too many connections, and loses its oldest. */
  PEER_TOO_MANY_CONNECTIONS: ({ peer, address }) =>
    `${peer} at ${address} has too many connections. Its oldest one was closed.`,
  /** A peer that is not a member never asked to join. */
  PEER_IDLE_STRANGER: ({ peer }) =>
    `${peer} has not asked for admission, and was disconnected. A joiner that is still loading connects again.`,
  /**
   * Too much arrived at once, perhaps because this machine was frozen.
   *
   * The limits are on streams, on pings and, for a stranger, on bytes. The peer was disconnected.
   */
  PEER_FLOOD: ({ peer, what }) => `${peer} was disconnected because it sent too many ${what}.`,
  /**
   * A peer that is not a member used a protocol for members.
   *
   * Nobody is blamed in a swarm whose roster can change.
   */
  PEER_MEMBERS_ONLY: ({ peer, protocol }) =>
    `${peer} is not known as a member and tried to use ${protocol}. Its stream was closed.`,
}

/**
 * Says for each kind of refusal whether the refused peer is blamed (`reject`) or not (`ignore`). A refusal carries no
 * blame if it can also happen to an honest peer, such as one that is busy or reconnecting.
 *
 * Until this peer has received the list of members, it blames nobody.
 */
export const refusalVerdicts: Readonly<Record<ConnectionRefusal['code'], Verdict>> = {
  PEER_NO_HANDSHAKE: 'ignore',
  PEER_TOO_MANY_STRANGERS: 'ignore',
  PEER_TOO_MANY_CONNECTIONS: 'ignore',
  PEER_IDLE_STRANGER: 'ignore',
  // After this peer was frozen, it reads at once what an honest peer has sent over minutes.
  PEER_FLOOD: 'ignore',
  PEER_MEMBERS_ONLY: 'reject',
}

function howToWaitLess(votes: number, limitMs: number | undefined): string {
  if (limitMs === undefined)
    return `To stop waiting, run at ${votes} members: ${medoidCommand('members', 'patience', '0s')}`
  return `A round leaves out a member that trains for more than ${formatDuration(limitMs)} (under LEARN, the round limit plus the time for transfers). Members can vote to change that, and ${votes} votes lower it: ${medoidCommand('members', 'round-limit', 'TIME')}`
}

export function wireVersionError(peer: string, theirs: number): CodedError {
  return peerError({ code: 'PEER_WIRE_VERSION', peer, ours: wireVersion, theirs })
}
