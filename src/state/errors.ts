/** The errors of state directories. */

import { dirname } from 'node:path'
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'
import { medoidCommand } from '../util/shell-command.ts'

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
  | { readonly code: 'DAEMON_EARLIER_RELEASE'; readonly data: string; readonly model: string }
  | {
      readonly code: 'DAEMON_UNKNOWN_FORMAT'
      readonly data: string
      /** Absent if format.json is damaged. */
      readonly stored: { readonly format: number; readonly medoid: string } | undefined
      readonly newest: number
    }
  | { readonly code: 'DAEMON_CANNOT_STREAM'; readonly data: string; readonly reason: string }
  | { readonly code: 'DAEMON_ROUND_NOT_SAVED'; readonly data: string; readonly reason: string }
  | { readonly code: 'DAEMON_LOCAL_TENSORS_STALE'; readonly data: string }
  | { readonly code: 'DAEMON_ROUND_NOT_RESUMED'; readonly path: string }
  | { readonly code: 'DAEMON_MODEL_NOT_SAVED'; readonly step: number; readonly reason: string }

export const stateSentences: Sentences<StateProblem> = {
  DAEMON_CANNOT_CONTINUE: ({ data, reason }) =>
    `Cannot continue the run in ${data}: ${printable(reason, 4096)}`,
  DAEMON_BAD_METRIC: ({ metric, reason }) => `Cannot compare rounds by "${printable(metric)}": ${reason}.`,
  DAEMON_DATA_IN_USE: ({ data, pid, host }) =>
    `${pid === undefined ? 'Another process' : `Process ${pid} on ${host}`} runs a peer in ${data}. Stop it, or choose another directory with --data.`,
  DAEMON_FILE_SET_ASIDE: ({ path, aside }) =>
    `${path} is damaged, and is now ${aside}. This peer treats the file as missing. Check the disk.`,
  DAEMON_FILE_DAMAGED: ({ path }) =>
    `${path} is damaged. Restore it from a backup, or use the directory of another member.`,
  DAEMON_FILE_UNREADABLE: ({ path, reason }) =>
    `Cannot read ${path}: ${printable(reason)}. Repair its permissions or the disk, or move the file away to do without it.`,
  DAEMON_BAD_STATE: ({ path, reason }) =>
    `Cannot use ${path}: ${reason}. Move the file away, and get it again from a member that runs: ${medoidCommand('up', '--data', dirname(path), '--join', 'ADDRESS')}`,
  DAEMON_NO_STATE_DIRECTORY: ({ data, reason }) =>
    `Cannot create or write the state directory ${data}: ${printable(reason)}. Choose a directory that this user may write to, with --data.`,
  DAEMON_EARLIER_RELEASE: ({ data, model }) =>
    `${data} was written by medoid 0.1.0 (commit 8ddb182), whose runs cannot be resumed. It holds ${model}. To join a new run with the same peer id, copy identity.key to a new directory and name that with --data. To found a new run with this key, these settings and this model, run: ${medoidCommand('init', 'next.yaml', '--from', data)}`,
  DAEMON_UNKNOWN_FORMAT: ({ data, stored, newest }) =>
    stored === undefined
      ? `${data}/format.json is damaged. Delete this file if no newer medoid has used the directory.`
      : `${data} has format ${stored.format}, from medoid ${printable(String(stored.medoid))}, and this medoid reads formats up to ${newest}. Upgrade medoid, or choose another directory with --data. The number is in format.json.`,
  DAEMON_CANNOT_STREAM: ({ data, reason }) =>
    `Cannot keep the vectors of members in ${data}: ${printable(reason)}. Make room on the disk and start the peer again, or start it with --no-stream.`,
  DAEMON_ROUND_NOT_SAVED: ({ data, reason }) =>
    `Cannot save the current round in ${data}: ${printable(reason, 400)}. The peer goes on, but a restart could cost a round. Make room on the disk.`,
  DAEMON_LOCAL_TENSORS_STALE: ({ data }) =>
    `The script could not save its local tensors in ${data}, so they lack its last rounds, and may not fit the model. Make room on the disk if it is full, and train more rounds.`,
  DAEMON_ROUND_NOT_RESUMED: ({ path }) =>
    `${path} is missing or damaged, so this peer skips any round in which it has sent. Check the disk.`,
  DAEMON_MODEL_NOT_SAVED: ({ step, reason }) =>
    `The model of round ${step} could not be saved, and the peer goes on. Make room on the disk: the final model is kept in memory until it can be written. ${printable(reason, 400)}`,
}

export const stateError = createErrorFactory(stateSentences)
