/** The errors of state directories. */

import { dirname } from 'node:path'
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'
import { medoidCommand } from '../../util/shell-command.ts'

export type StateProblem =
  | { readonly code: 'DAEMON_CANNOT_CONTINUE'; readonly data: string; readonly reason: string }
  | { readonly code: 'DAEMON_BAD_METRIC'; readonly metric: string; readonly reason: string }
  | {
      readonly code: 'DAEMON_DATA_IN_USE'
      readonly data: string
      /**
       * The id and the host of the process that uses the directory. Absent if the process has only just
       * started.
       */
      readonly pid?: number
      readonly host?: string
    }
  | { readonly code: 'DAEMON_FILE_SET_ASIDE'; readonly path: string; readonly aside: string }
  | { readonly code: 'DAEMON_FILE_DAMAGED'; readonly path: string }
  | { readonly code: 'DAEMON_FILE_UNREADABLE'; readonly path: string; readonly reason: string }
  | { readonly code: 'DAEMON_BAD_STATE'; readonly path: string; readonly reason: string }
  | { readonly code: 'DAEMON_NO_STATE_DIRECTORY'; readonly data: string; readonly reason: string }
  | { readonly code: 'DAEMON_SECRET_EXPOSED'; readonly path: string; readonly isTracked: boolean }
  | { readonly code: 'DAEMON_EARLIER_RELEASE'; readonly data: string; readonly model: string }
  | {
      readonly code: 'DAEMON_UNKNOWN_FORMAT'
      readonly data: string
      /** Absent if format.json is damaged. */
      readonly stored: { readonly format: number; readonly medoid: string } | undefined
      readonly newest: number
    }
  | { readonly code: 'DAEMON_CANNOT_STREAM'; readonly data: string; readonly reason: string }
  | {
      readonly code: 'DAEMON_CANNOT_RECORD'
      readonly data: string
      readonly file?: string
      readonly reason: string
    }
  | { readonly code: 'DAEMON_ROUND_NOT_SAVED'; readonly data: string; readonly reason: string }
  | { readonly code: 'DAEMON_LOCAL_TENSORS_STALE'; readonly data: string }
  | { readonly code: 'DAEMON_ROUND_NOT_RESUMED'; readonly path: string }
  | { readonly code: 'DAEMON_MODEL_NOT_SAVED'; readonly step: number; readonly reason: string }

export const stateSentences: Sentences<StateProblem> = {
  /** `--rounds`, `--add` or `--drop` do not fit the stored run. */
  DAEMON_CANNOT_CONTINUE: ({ data, reason }) =>
    `Cannot continue the run in ${data}: ${printable(reason, 4096)}`,
  /**
   * `--best` or `--metric` cannot compare models by this metric.
   *
   * The metric is unknown, or the swarm measures only its last round. It is only a warning if a measurement lacks the
   * metric, or has other samples.
   */
  DAEMON_BAD_METRIC: ({ metric, reason }) => `Cannot compare models by "${printable(metric)}": ${reason}.`,
  /** Another daemon uses this state directory. On a network disk, a crashed machine's lock may last two minutes. */
  DAEMON_DATA_IN_USE: ({ data, pid, host }) =>
    `${pid === undefined ? 'Another process' : `Process ${pid} on ${host}`} runs a daemon in ${data}. Stop it, or choose another directory with --data.`,
  /** Warning: A state file is damaged. Repeat any vote that it held. */
  DAEMON_FILE_SET_ASIDE: ({ path, aside }) =>
    `${path} is damaged, and is now ${aside}. This member treats the file as missing. Check the disk.`,
  /**
   * The command needs a state file that is damaged.
   *
   * For `record.json`, this is only a warning in the log.
   */
  DAEMON_FILE_DAMAGED: ({ path }) =>
    `${path} is damaged. Restore it from a backup, or use the directory of another member.`,
  /** A state file exists, but cannot be read. */
  DAEMON_FILE_UNREADABLE: ({ path, reason }) =>
    `Cannot read ${path}: ${printable(reason)}. Repair its permissions or the disk, or move the file away to do without it.`,
  /** `swarm.json` is damaged, or its signatures are invalid. */
  DAEMON_BAD_STATE: ({ path, reason }) =>
    `Cannot use ${path}: ${reason}. Move the file away, and get it again from a member that runs: ${medoidCommand('up', '--data', dirname(path), '--join', 'ADDRESS')}`,
  /** The state directory cannot be created or written. */
  DAEMON_NO_STATE_DIRECTORY: ({ data, reason }) =>
    `Cannot create or write the state directory ${data}: ${printable(reason)}. Choose a directory that this user may write to, with --data.`,
  /** Warning: A key or a ledger can reach git, [although medoid lists it](docs/reference/FILES.md). */
  DAEMON_SECRET_EXPOSED: ({ path, isTracked }) =>
    isTracked
      ? `${path} is secret, but git tracks it. Remove it with git rm --cached. Earlier commits keep it, so treat it as known to all who have them.`
      : `${path} is secret, but git may take it. List it in a .gitignore.`,
  /** The state directory is [too old](docs/upgrading.md#stored-runs-and-models) to resume. */
  DAEMON_EARLIER_RELEASE: ({ data, model }) =>
    `${data} was written by medoid 0.1.0 (the preview), whose runs cannot be resumed. It holds ${model}. To join a new run with the same peer id, copy identity.key to a new directory and name that with --data. To found a new run with this key, these settings and this model, run: ${medoidCommand('init', 'next.yaml', '--from', data)}`,
  /** The state directory is too new, or `format.json` is damaged. */
  DAEMON_UNKNOWN_FORMAT: ({ data, stored, newest }) =>
    stored === undefined
      ? `${data}/format.json is damaged. Delete this file if no newer medoid has used the directory.`
      : `${data} has format ${stored.format}, from medoid ${printable(String(stored.medoid))}, and this medoid reads formats up to ${newest}. Upgrade medoid, or choose another directory with --data. The number is in format.json.`,
  /** A member's vector cannot be kept on disk. */
  DAEMON_CANNOT_STREAM: ({ data, reason }) =>
    `Cannot keep the vectors of members in ${data}: ${printable(reason)}. Make room on the disk and start the member again, or start it with --no-stream.`,
  /** The member cannot record what it sends, so it publishes nothing. */
  DAEMON_CANNOT_RECORD: ({ data, file = 'floor.json', reason }) =>
    `Cannot write ${data}/${file}: ${printable(reason)}. The member has published nothing that is not recorded there. Make room on the disk, and start the member again with the same command.`,
  /** Warning: The current round cannot be saved for a restart. */
  DAEMON_ROUND_NOT_SAVED: ({ data, reason }) =>
    `Cannot save the current round in ${data}: ${printable(reason, 400)}. The member goes on, but a restart could cost a round. Make room on the disk.`,
  /** The stored local tensors lack rounds, as after a full disk. */
  DAEMON_LOCAL_TENSORS_STALE: ({ data }) =>
    `The script could not save its local tensors in ${data}, so they lack its last rounds, and may not fit the model. Make room on the disk if it is full, and train more rounds.`,
  /** Warning: The saved round is missing or damaged. */
  DAEMON_ROUND_NOT_RESUMED: ({ path }) =>
    `${path} is missing or damaged, so this member skips any round in which it has sent. Check the disk.`,
  /**
   * Warning: A model could not be written. The member ends only once its final model is saved, and Ctrl-C discards that
   * model.
   */
  DAEMON_MODEL_NOT_SAVED: ({ step, reason }) =>
    `The model of round ${step} could not be saved, and the member goes on. Make room on the disk: the final model is kept in memory until it can be written. ${printable(reason, 400)}`,
}

export const stateError = createErrorFactory(stateSentences)
