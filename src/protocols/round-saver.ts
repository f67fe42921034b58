/** What local steps and a daemon tell each other, so that a restarted member goes on in the round that it was in. */
import type { PeerId, Step, Tag } from '../messaging/mesh.ts'
import type { BytesOrFile, ReservedFile } from '../util/stored-data.ts'

/** All that a member knows of a position, apart from its values. */
export interface PositionFacts {
  readonly peer: PeerId
  readonly digest: string
  readonly step: Step
  readonly size: number
  readonly trainedNorm: number
  readonly isBelieved: boolean
  readonly isIdle: boolean
}

export interface SavedPosition extends PositionFacts {
  readonly bytes: BytesOrFile
}

export interface BegunRound {
  readonly step: Step
  readonly isTooLateToTrain: boolean
  /** Keeps the positions unchanged while `use` runs. */
  readonly withPositions: (use: (positions: readonly SavedPosition[]) => Promise<void>) => Promise<void>
}

export interface NewMessage {
  readonly tag: Tag
  readonly isOffer: boolean
  /** Must stay unchanged until the message is written or forgotten. */
  readonly bytes: Uint8Array
}

export interface MessageStore {
  /** Resolves once `messages` may be signed. */
  store(messages: readonly NewMessage[]): Promise<void>
  /** Whether this process has sent a message of an earlier one under `tag`. It then sends no other. */
  isResent(tag: Tag): boolean
}

export interface RoundSaver {
  /** Call this before the training. The round's model and update must then stay unchanged until `endExchange`. */
  beginRound(round: BegunRound): Promise<void>
  /** Resolves once `messages` may be signed. */
  store?(messages: readonly NewMessage[]): Promise<void>
  /** Call this when the round's updates have moved the positions, and before the model changes. */
  endExchange(round: BegunRound): Promise<void>
}

/** A member can go on in `step`, because it has sent all its messages from the step `since` on again. */
export interface ResumableRound {
  readonly step: Step
  readonly since: Step
}

/** A round that an earlier process has begun. */
export interface ResumedRound {
  readonly step: Step
  /** The update that it has fixed, if it came so far. */
  readonly update: Uint8Array | undefined
  /** The members whose updates it has got lately. They may be restarting too. */
  readonly senders: readonly PeerId[]
  /** If present, the others have completed the rounds up to this one, and this member must replay them. */
  readonly missedUntil?: Step | undefined
  readPositions(reserve: () => Uint8Array | ReservedFile): Promise<readonly SavedPosition[]>
}
