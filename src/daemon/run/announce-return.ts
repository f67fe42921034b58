/**
 * Tells the others that a restarted member is back while it still loads its script or checks its data. They then wait
 * for it as for a member that trains, and so for at most the round limit.
 */

import { protocolId } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { keepConnected } from '../../peer/host/connections.ts'
import type { Host } from '../../peer/host/host.ts'
import { notePauseMs } from '../../peer/limits/notes.ts'
import { type Note, noteProtocol } from '../../peer/services/member-notes.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { hasTimetable } from '../../settings/defences.ts'
import { canChangeRoster, historyOf } from '../../settings/swarm-file/resize-swarm.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { isCodedError } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { asksForAnotherRun, findSwarm, type KnownSwarm } from '../membership/find-swarm.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { readAllChanges, readRunState } from '../state/run-state.ts'
import { readEndVote, type StoredMembership } from '../state/state-directory.ts'
import { startOverdueAfterMs } from '../waiting/overdue.ts'
import { readVotes } from './open-waiting.ts'

/** What an announcement needs of a peer. */
interface ReturningPeer
  extends Pick<
    PeerContext,
    'data' | 'identity' | 'log' | 'signal' | 'cleanup' | 'openHost' | 'expectRosterChanges'
  > {
  readonly options: Pick<PeerContext['options'], 'origin'>
}

/**
 * Returns undefined if nobody would wait. This reads only the state directory, so it is the same for a founder and a
 * joiner, with a script or without. If stage 2 then refuses the start, the others are told to go on.
 */
export async function announceReturn(
  peer: ReturningPeer,
  swarm: KnownSwarm | undefined,
): Promise<ReturnAnnouncement | undefined> {
  if (swarm?.membership === undefined) return undefined
  const { membership, settings } = swarm

  const changes = await readAllChanges(peer.data, membership)
  const { members, f } = historyOf(swarm, membership.signed.roster, changes).current
  if (!hasTimetable({ ...settings, f })) return undefined

  const { run } = membership.signed.roster
  const note = await loadingNote(peer.data, swarm, run)
  const addresses = Object.fromEntries(members.map(({ peer }) => [peer, membership.addresses[peer] ?? []]))
  const host = await peer.openHost()
  if (canChangeRoster(swarm)) peer.expectRosterChanges()
  if (!host.gater.knowsMembers) host.setMembers((member) => Object.hasOwn(addresses, member))

  const announcement = new ReturnAnnouncement(host, swarm, note, peer.log)
  await announcement.begin(addresses)
  peer.cleanup.add(() => announcement.withdraw())
  return announcement
}

/** Returns the stored swarm, if this start goes on with its run. */
export async function findUnfinishedSwarm(peer: ReturningPeer): Promise<KnownSwarm | undefined> {
  const { kind, run } = await readRunState(peer.data)
  if (run === undefined || kind === 'finished') return undefined
  // A member that has missed the end of its run may start the next one, whose members must not get the old run's note.
  if (asksForAnotherRun(peer.options.origin, run.membership)) return undefined

  const { origin } = peer.options
  const known = origin.kind === 'found' ? origin.swarm : undefined
  try {
    return await findSwarm({ ...peer, origin: { kind: 'resume' }, known })
  } catch (error) {
    // Stage 2 reads the same files, and gives the error that fits the user's command.
    if (isCodedError(error)) return undefined
    throw error
  }
}

async function loadingNote(data: string, { settings }: KnownSwarm, run: string): Promise<Note> {
  return {
    size: settings.privacy === undefined ? null : 0,
    isWorking: true,
    isMeasuring: true,
    untrained: [],
    yours: [],
    missedYou: 0,
    ...(await readVotes(data, settings, run)),
    wantsEnd: await readEndVote(data, run),
  }
}

/** Speaks for a member until it has notes of its own. */
export class ReturnAnnouncement {
  /** The members that have said that they have taken the last round. */
  readonly finished = new Set<PeerId>()
  readonly #host: Host
  readonly #swarm: KnownSwarm
  readonly #note: Note
  readonly #log: Log
  readonly #notes: Sharing
  readonly #resources = new Cleanup()
  readonly #startedAt: Milliseconds = performance.now()
  /** The longest training time that another member has stated. */
  #longestTrainingMs: Milliseconds = 0

  constructor(host: Host, swarm: KnownSwarm, note: Note, log: Log) {
    this.#host = host
    this.#swarm = swarm
    this.#note = note
    this.#log = log
    this.#notes = shareWithMembers(host, noteProtocol, {
      valueFor: () => note,
      onValue: (member, { trainingMs = 0, hasFinished }) => {
        if (hasFinished) this.finished.add(member)
        this.#longestTrainingMs = Math.max(this.#longestTrainingMs, trainingMs)
      },
    })
  }

  async begin(addresses: StoredMembership['addresses']): Promise<void> {
    await this.#notes.serve()
    this.#notes.changed()

    const connections = keepConnected(this.#host, addresses)
    const timer = setInterval(() => this.#giveUpIfOverdue(), notePauseMs).unref()
    this.#resources.add(() => {
      clearInterval(timer)
      connections.close()
      this.#notes.close()
    })
  }

  /** Makes room for the member's own notes. The others go on waiting. */
  async handOver(): Promise<void> {
    await this.#resources.run()
    await this.#host.node.unhandle(protocolId(noteProtocol.name))
  }

  /** Lets the others go on at once if the start has failed. They would take a closed connection for a broken link, and wait. */
  async withdraw(): Promise<void> {
    this.#giveUp()
    await this.#notes.settled(timeoutSignal(notePauseMs))
    await this.#resources.run()
  }

  /** A script that hangs while it loads would otherwise make each of the others' rounds last until its limit. */
  #giveUpIfOverdue(): void {
    const overdueMs = startOverdueAfterMs(this.#swarm.settings, this.#longestTrainingMs)
    if (!this.#note.isWorking || performance.now() - this.#startedAt < overdueMs) return

    this.#log.warn('this member has still not joined its round, so the others no longer wait for it')
    this.#giveUp()
  }

  #giveUp(): void {
    this.#note.isWorking = false
    this.#notes.changed()
  }
}
