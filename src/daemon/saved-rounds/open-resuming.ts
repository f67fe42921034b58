/** Connects the parts with which a member of local steps goes on in its round after a restart. */

import type { Step } from '../../messaging/mesh.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import type { MessageStore, ResumableRound, RoundSaver } from '../../protocols/round-saver.ts'
import { areModelsEqual } from '../../protocols/traits.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import { type EarlierRound, type EarlierRoundOptions, findEarlierRound } from './earlier-round.ts'
import { removeSavedRound } from './round-file.ts'
import { SavedRounds, type SavedRoundsOptions, type UntrainedRounds } from './saved-rounds.ts'

/** The round of an earlier process, with what is needed to check it against the others. */
export interface SavedStart {
  readonly earlier: Pick<EarlierRound, 'step' | 'hasUpdate' | 'resume'>
  readonly witnesses: Witnesses
  /** See the function of this name. */
  readonly areModelsEqual: boolean
  /** How many missed rounds this member computes from their updates, because that is no larger than a download. */
  readonly maxReplayed: number
}

export interface Resuming extends Omit<RoundSaver, 'store'>, MessageStore {
  /** The round of an earlier process in which this one may go on. */
  readonly resumable: ResumableRound | undefined
  readonly isSaving: () => boolean
  readonly saved: SavedStart | undefined
  /** Writes to disk that this member may have signed in the steps up to `floor`. */
  readonly reserve: (floor: Step) => Promise<void>
  /** See `SavedRounds.save`. */
  readonly save: () => Promise<void>
  /** See `SavedRounds.discard`. */
  readonly discard: () => Promise<void>
}

interface ResumingOptions extends EarlierRoundOptions, Omit<SavedRoundsOptions, 'bytes' | 'clock'> {
  readonly swarm: ResolvedSwarm
  /** The size of the model with the server optimiser's state. */
  readonly stateBytes: number
  readonly reserve: Resuming['reserve']
  readonly witnesses: Witnesses
  readonly histories: UntrainedRounds
}

export async function openResuming(options: ResumingOptions, { cleanup }: Lifetime): Promise<Resuming> {
  const { data, swarm, mesh, witnesses, histories, withheld } = options
  const earlier = await findEarlierRound(options)
  if (earlier === undefined) {
    await removeSavedRound(data)
    await withheld?.release()
  } else await earlier.takeUp()
  if (earlier?.stored.untrained) histories.addUntrained(earlier.stored.step, earlier.stored.untrained)

  const bytes = options.stateBytes + mesh.members.length * 4 * swarm.plan.dimension
  const rounds = new SavedRounds({ ...options, bytes, clock: mesh.clock }, earlier?.stored)
  cleanup.add(() => rounds.close())
  const maxReplayed = replayableRounds(options)
  return {
    resumable: earlier && { step: earlier.step, since: earlier.stored.since },
    beginRound: (round) => rounds.beginRound(round),
    endExchange: (round) => rounds.endExchange(round),
    store: (messages) => rounds.store(messages),
    reserve: options.reserve,
    isSaving: () => rounds.isSaving,
    isResent: (tag) => earlier?.isResent(tag) ?? false,
    saved: earlier && { earlier, witnesses, areModelsEqual: areModelsEqual(swarm), maxReplayed },
    save: () => rounds.save(),
    discard: () => rounds.discard(),
  }
}

/** Returns how many rounds' updates are no larger than a state transfer, and safely within the others' window. */
function replayableRounds({ swarm, stateBytes }: ResumingOptions): number {
  const { protocol, plan, window } = swarm
  const updateBytes = protocol.describeUpdates?.(plan).bytes ?? stateBytes
  return Math.min(window / 2, stateBytes / ((plan.n - 1) * updateBytes))
}
