/** The inputs of `openRecovery` and of its parts. */
import type { Combine } from '../../agreement/rule.ts'
import type { Step } from '../../messaging/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { Libp2pMesh } from '../../peer/libp2p-mesh.ts'
import type { AskForAttestation } from '../../peer/services/attestations.ts'
import type { FetchFile } from '../../peer/services/member-files.ts'
import type { WithheldRound } from '../../privacy/withheld-round.ts'
import type { StatementExchange } from '../../results/record/exchange.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Log } from '../../util/log.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import type { ExactReturns } from '../exact-returns/exact-returns.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import type { StepModel } from './model-source.ts'
import type { RecoverySettings } from './recovery-rules.ts'
import type { ServedModels } from './served-models.ts'
import type { VouchedModelsOptions } from './vouched-models.ts'

export interface RecoveringPeer {
  /** The state directory. */
  readonly data: string
  readonly log: Log
  /** Ends the daemon. */
  readonly fail: (error: Error) => void
}

/** The state that a running peer carries over from one roster to the next. */
export interface KeptState {
  /** The model with which all members started the run (see `Recovery.firstModel`). */
  firstModel?: Float32Array | StoredBytes
  /** The model after the last complete step. */
  latest?: StepModel
  /** The last step of the run under the roster of `latest`. */
  steps?: Step
  /** Whether a state transfer has replaced the model since the last checkpoint. */
  hasUnsavedTransfer?: boolean
  /** Under local steps: answers returning members about the rounds of the current roster. */
  returns?: ExactReturns | undefined
}

export interface OpenRecoveryOptions {
  readonly swarm: ResolvedSwarm
  readonly membership: StoredMembership
  readonly mesh: Libp2pMesh
  readonly served: ServedModels
  readonly learner: Learner
  readonly tracker: StatusTracker
  readonly kept: KeptState
  readonly fetchFile: FetchFile
  readonly askForAttestation: AskForAttestation
  readonly combine: Combine
  readonly record: {
    readonly exchange: Pick<StatementExchange, 'connected' | 'fetch'>
    readonly signers: Pick<VouchedModelsOptions, 'signers' | 'f'>
    flush(): Promise<void>
  }
  /** Returns the digest of the learner's weights, as statements name them. */
  readonly digest: () => Promise<string>
  /** The number of membership changes since the founder's roster. */
  readonly changes: number
  /** Whether the members have ended the run early. */
  readonly isEnded: boolean
  readonly isHonest: boolean
  readonly withheld: WithheldRound | undefined
  readonly attendance?: Pick<RecoverySettings, 'isAbsent' | 'isLatecomer'> | undefined
}
