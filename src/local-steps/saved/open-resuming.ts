/** Connects the parts with which a member of local steps goes on in its round after a restart. */

import type { SavedStart } from '../../daemon/recovery/choose-model.ts'
import type { SavedState } from '../../daemon/recovery/recovery-rules.ts'
import type { Witnesses } from '../../daemon/recovery/witnesses.ts'
import type { MessageStore } from '../../daemon/recovery/write-then-sign.ts'
import type { MemberHistories } from '../../daemon/status/member-history.ts'
import type { Milliseconds, Step } from '../../messaging/mesh.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import { areModelsEqual } from '../../protocols/traits.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import { type EarlierRoundOptions, findEarlierRound } from './earlier-round.ts'
import { removeSavedRound } from './round-file.ts'
import type { RoundSaver } from './round-saver.ts'
import type { RoundStop } from '../../daemon/run/round-stop.ts'
import { isUpdate, SavedRounds, type SavedRoundsOptions } from './saved-rounds.ts'

export interface Resuming extends Omit<RoundSaver, 'store'>, MessageStore {
  /** The round of an earlier process in which this one may go on. */
  readonly resumable: SavedState['resumable']
  readonly isSaving: () => boolean
  readonly saved: SavedStart | undefined
  /** Writes to disk that this member may have signed in the steps up to `floor`. */
  readonly reserve: (floor: Step) => Promise<void>
  /** See `SavedRounds.discard`. */
  readonly discard: () => Promise<void>
}

interface ResumingOptions extends EarlierRoundOptions, Omit<SavedRoundsOptions, 'bytes' | 'clock'> {
  readonly swarm: ResolvedSwarm
  /** The size of the model with the server optimiser's state. */
  readonly stateBytes: number
  readonly reserve: Resuming['reserve']
  readonly witnesses: Witnesses
  readonly greeter: Pick<Greeter, 'states'>
  readonly histories: MemberHistories
  readonly stop: RoundStop | undefined
}

export async function openResuming(
  options: ResumingOptions,
  { cleanup, signal }: Lifetime,
): Promise<Resuming> {
  const { data, swarm, mesh, witnesses, histories, withheld, stop } = options
  const earlier = await findEarlierRound(options)
  if (earlier === undefined) {
    await removeSavedRound(data)
    await withheld?.release()
  } else await earlier.takeUp()
  if (earlier?.stored.untrained) histories.addUntrained(earlier.stored.step, earlier.stored.untrained)

  const bytes = options.stateBytes + mesh.members.length * 4 * swarm.plan.dimension
  const rounds = new SavedRounds({ ...options, bytes, clock: mesh.clock }, earlier?.stored)
  const { beginRound, endExchange, store } = delayingStop(rounds, options, signal)
  cleanup.add(() => rounds.close())
  cleanup.add(() => stop?.release())
  const maxReplayed = replayableRounds(options)
  return {
    resumable: earlier && { step: earlier.step, since: earlier.stored.since },
    beginRound,
    endExchange,
    store,
    reserve: options.reserve,
    isSaving: () => rounds.isSaving,
    isResent: (tag) => earlier?.isResent(tag) ?? false,
    saved: earlier && { earlier, witnesses, areModelsEqual: areModelsEqual(swarm), maxReplayed },
    discard() {
      stop?.release()
      return rounds.discard()
    },
  }
}

/** Returns how many rounds' updates are no larger than a state transfer, and safely within the others' window. */
function replayableRounds({ swarm, stateBytes }: ResumingOptions): number {
  const { protocol, plan, window } = swarm
  const updateBytes = protocol.describeUpdates?.(plan).bytes ?? stateBytes
  return Math.min(window / 2, stateBytes / ((plan.n - 1) * updateBytes))
}

/** Holds `stop` from the start of each training until the update is safe. */
function delayingStop(
  rounds: SavedRounds,
  { witnesses, greeter, stop }: ResumingOptions,
  signal: AbortSignal,
): RoundSaver & Pick<MessageStore, 'store'> {
  const { self, trainers, quorum, isConnected, graceMs, clock } = witnesses
  let storedAt: Milliseconds = 0
  /** Such a round would go on without a member that left now. */
  const isAboutToEnd = (step: Step) => {
    const others = trainers.filter((peer) => peer !== self && isConnected(peer))
    return others.length >= quorum && others.every((peer) => (greeter.states.get(peer)?.reached ?? 0) >= step)
  }
  return {
    async beginRound(round) {
      await rounds.beginRound(round)
      if (trainers.includes(self) && !rounds.hasUpdateOf(round.step)) stop?.hold()
    },
    async store(messages) {
      await rounds.store(messages)
      const update = messages.find(({ tag }) => isUpdate(tag))
      if (update === undefined) return
      storedAt = clock.now()
      if (rounds.isSaving && !isAboutToEnd(update.tag.step)) stop?.release()
    },
    async endExchange(round) {
      await rounds.endExchange(round)
      // The others' downloads get twice the time of this member's own.
      if (stop?.isRequested) await clock.sleep(graceMs + clock.now() - storedAt, { signal })
      stop?.release()
    },
  }
}
