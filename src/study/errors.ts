/** The errors of studies. */
import { createErrorFactory, printable, type Sentences } from '../util/coded-error.ts'

export type StudyProblem =
  | {
      readonly code: 'STUDY_OUTSIDE'
      readonly setting: string
      readonly value: string
      readonly allowed: string
    }
  | { readonly code: 'STUDY_NOT_STARTED'; readonly data: string }
  | { readonly code: 'STUDY_NOT_LISTED'; readonly data: string }
  | { readonly code: 'STUDY_BAD_CHANGE'; readonly reason: string }
  | { readonly code: 'STUDY_FOUNDER_STAYS'; readonly founder: string }
  | { readonly code: 'STUDY_REMOVED'; readonly data: string; readonly firstRun: number }
  | { readonly code: 'STUDY_NOT_FOUNDER'; readonly founder: string }
  | { readonly code: 'STUDY_OTHER_DIRECTORY'; readonly data: string; readonly holds: string }
  | { readonly code: 'STUDY_BAD_RUN'; readonly number: number; readonly reason: string }
  | { readonly code: 'STUDY_IN_USE'; readonly data: string }
  | {
      readonly code: 'STUDY_DAMAGED'
      readonly path: string
      readonly reason: string
      readonly remedy?: string
    }
  | { readonly code: 'STUDY_UNFROZEN_CODE'; readonly path: string; readonly frozen?: string }
  | { readonly code: 'STUDY_NO_ROOM'; readonly reason: string }

export const studySentences: Sentences<StudyProblem> = {
  /** A run exceeds what the study file allows. */
  STUDY_OUTSIDE: ({ setting, value, allowed }) =>
    `${printable(setting, 100)} is ${printable(value)}, but the study allows ${printable(allowed)}. Stay within the study file, or agree on a new one.`,
  /** The directory of `--data` holds no study. */
  STUDY_NOT_STARTED: ({ data }) =>
    `${data} holds no study. Run medoid study up first, or name its directory with --data.`,
  /** The study file does not list this site's key. */
  STUDY_NOT_LISTED: ({ data }) =>
    `${data} has no key that the study file lists. Pass the directory that medoid key printed as --data, or copy its identity.key or medoid-key.txt into ${data}. A new site passes --join.`,
  /** The vote does not fit the study, or another vote is open. */
  STUDY_BAD_CHANGE: ({ reason }) =>
    `The vote is not possible: ${printable(reason, 500)}. medoid study members shows the sites and the open votes.`,
  /** No vote can remove the founder. */
  STUDY_FOUNDER_STAYS: ({ founder }) =>
    `${founder} is the founder, which cannot leave its study. Start a successor study: copy the study file, and change study.founder, n and membership. Each site copies identity.key or medoid-key.txt into a new --data, and keeps its --dataset, --ledger and --budget, so its ledger carries on. To keep a model, let the script load runs/NUMBER/state/model.safetensors of this study before medoid.join.`,
  /** The members have removed this site. */
  STUDY_REMOVED: ({ data, firstRun }) =>
    `The members have removed this site from the study, from run ${firstRun} on. Its runs stay in ${data}, where medoid study list shows them, and its ledger is unchanged. To take part again, it needs a new key and a new vote.`,
  /** Only the founder may change the queue. */
  STUDY_NOT_FOUNDER: ({ founder }) =>
    `Only the founder changes the queue of a study. Ask the operator of ${founder}.`,
  /** The directory holds another study, site or run. */
  STUDY_OTHER_DIRECTORY: ({ data, holds }) =>
    `${data} holds ${holds}. For a new study, copy identity.key or medoid-key.txt into a new directory, and pass that as --data.`,
  /**
   * The named run does not exist, or does not suit the command.
   *
   * It may have ended already, or have no final model. Or `--from` would reset some of its settings to their defaults.
   */
  STUDY_BAD_RUN: ({ number, reason }) => `Run ${number} ${reason}. medoid study list shows all runs.`,
  /** Another command of the study is using the directory. */
  STUDY_IN_USE: ({ data }) =>
    `Another medoid study command is using ${data}. Stop it, or wait until it has ended.`,
  /** The frozen code has changed, or a file is damaged. */
  STUDY_DAMAGED: ({ path, reason, remedy = 'Restore it from a backup' }) =>
    `${path} is damaged or was changed: ${printable(reason)}. ${remedy}.`,
  /** `--trainer` names a script outside the frozen copy of the code. */
  STUDY_UNFROZEN_CODE: ({ path, frozen }) =>
    `--trainer names ${printable(path)}, which is outside the frozen copy of the code, so an edit would change the runs. ${
      frozen === undefined
        ? 'Put the file itself into the folder of --code, and name it by a relative path'
        : `Each run starts in its own copy, so write ${printable(frozen)} instead`
    }.`,
  /** The study has reached its disk limit, or the disk is nearly full. */
  STUDY_NO_ROOM: ({ reason }) =>
    `There is not enough disk space for the run: ${reason}. Move the work folders of earlier runs to another disk, or raise --disk.`,
}

export const studyError = createErrorFactory(studySentences)
