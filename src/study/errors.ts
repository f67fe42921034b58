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
  | { readonly code: 'STUDY_NO_ROOM'; readonly reason: string }

export const studySentences: Sentences<StudyProblem> = {
  STUDY_OUTSIDE: ({ setting, value, allowed }) =>
    `${printable(setting, 100)} is ${printable(value)}, but the study allows ${printable(allowed)}. Stay within the study file, or agree on a new one.`,
  STUDY_NOT_STARTED: ({ data }) =>
    `${data} holds no study. Run medoid study up first, or name its directory with --data.`,
  STUDY_NOT_LISTED: ({ data }) =>
    `${data} has no key that the study file lists. Pass the directory that medoid key printed as --data, or copy its identity.key into ${data}.`,
  STUDY_NOT_FOUNDER: ({ founder }) =>
    `Only the founder changes the queue of a study. Ask the operator of ${founder}.`,
  STUDY_OTHER_DIRECTORY: ({ data, holds }) =>
    `${data} holds ${holds}. For a new study, copy identity.key into a new directory, and pass that as --data.`,
  STUDY_BAD_RUN: ({ number, reason }) => `Run ${number} ${reason}. medoid study list shows all runs.`,
  STUDY_IN_USE: ({ data }) =>
    `Another medoid study command is using ${data}. Stop it, or wait until it has ended.`,
  STUDY_DAMAGED: ({ path, reason, remedy = 'Restore it from a backup' }) =>
    `${path} is damaged or was changed: ${printable(reason)}. ${remedy}.`,
  STUDY_NO_ROOM: ({ reason }) =>
    `There is not enough disk space for the run: ${reason}. Move the work folders of earlier runs to another disk, or raise --disk.`,
}

export const studyError = createErrorFactory(studySentences)
