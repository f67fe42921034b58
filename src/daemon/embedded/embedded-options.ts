/** The options that `runDaemon` has beyond the daemon's own. */
import type { DaemonOptions } from '../../daemon/start/options.ts'
import type { PeerReport } from '../launch/conclude-peer.ts'
import type { DaemonWarning } from './embedded-warnings.ts'

export interface EmbeddedPeerOptions extends Omit<DaemonOptions, 'onFinished'> {
  /**
   * The shell command of a training script, as for `medoid up --trainer`. The script runs in the current directory, and
   * its output goes to `log`. If it fails after its loop, `failure` in the report contains the error.
   * @default no script
   */
  readonly trainer?: string | undefined
  /** How long to wait for an answer of the script. @default that of `medoid up --trainer-timeout` */
  readonly trainerTimeoutMs?: number | undefined
  /**
   * Whether to train alone after the run, for the report's `verdict` and `ownModel`. Not with `learner`. If `signal`
   * aborts meanwhile, the report lacks both, and the next start makes them.
   * @default as for `medoid up`: if that is cheap, or if the script validates
   */
  readonly baseline?: boolean | undefined
  /** Whether to make a personalised model. @default true */
  readonly own?: boolean | undefined
  /** Whether to make that model by fine-tuning alone, without a baseline. Not with `learner`. @default false */
  readonly personalise?: boolean | undefined
  /** The metric of the verdict and of that model, as for `medoid up --metric`. @default one that suits the task */
  readonly metric?: string | undefined
  /**
   * Called with the report before `runDaemon` resolves, also at each later start of a finished run. Meanwhile the peer
   * holds its state directory, stays connected, and answers status requests. If it rejects, so does `runDaemon`.
   * @default none
   */
  readonly onFinished?: ((report: PeerReport) => Promise<void> | void) | undefined
  /**
   * Called with each warning and error of the log, including each failure of the script, which medoid then starts again.
   * Repeated warnings are limited as in the log. If it throws, the peer leaves, and `runDaemon` rejects with the exception.
   * @default without `log`, Node.js prints the warnings about these options, and the script's first failure
   */
  readonly onWarning?: ((warning: DaemonWarning) => void) | undefined
}
