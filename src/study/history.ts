/** A site's history: one record for each run of the study, whether or not the run took place at this site. */
import { readdir } from 'node:fs/promises'
import * as z from 'zod'
import { isPresent } from '../daemon/state/damage/unreadable-file.ts'
import type { PeerId } from '../messaging/mesh.ts'
import { digestSchema, peerIdSchema } from '../peer/membership/swarm-document.ts'
import { configValueSchema } from '../settings/config.ts'
import { isLocked } from '../util/file-lock.ts'
import { studyError } from './errors.ts'
import { withStoredChanges } from './membership/vote-files.ts'
import { readAcceptedStudy, readStudyJson, runPaths, siteFileSchema, studyPaths } from './study-directory.ts'
import type { Study } from './study-file.ts'
import { maxStudyRuns } from './terms.ts'

/**
 * - `queued`: the founder has added the run.
 * - `waiting`: the site has accepted the run, and waits for the other sites.
 * - `running`: the site has started its `medoid up`.
 * - `refused`: a site has not accepted the run.
 * - `missed`: the site was away when the run started or ended. It fetches the final model from the others.
 */
const stateSchema = z.enum([
  'queued',
  'waiting',
  'running',
  'finished',
  'failed',
  'refused',
  'cancelled',
  'missed',
])
export type StudyRunState = z.infer<typeof stateSchema>

export function hasEnded(state: StudyRunState | undefined): boolean {
  return state !== undefined && state !== 'queued' && state !== 'waiting' && state !== 'running'
}

export const runNumberSchema = z.int().min(1).max(maxStudyRuns)

/** Room for all keys of `config`, and as many other settings. */
const maxVariedSettings = 128

const settingPathSchema = z.string().regex(/^[A-Za-z][\w.-]{0,99}$/)

export const runRequestSchema = z.object({
  /** The varied settings, by paths such as `config.lr`. */
  set: z
    .record(settingPathSchema, configValueSchema)
    .refine((set) => Object.keys(set).length <= maxVariedSettings),
  /** The run whose final model is this run's first. */
  from: runNumberSchema.optional(),
  /** Whether all sites only evaluate the model of `from`. */
  evaluates: z.literal(true).optional(),
  /** The site that only evaluates. */
  leftOut: peerIdSchema.optional(),
})
export type StudyRequest = z.infer<typeof runRequestSchema>

/** The most characters of the cause of a run's failure. */
export const maxCauseLength = 1000

/** A sentence from another site. It is safe to print. */
export const causeSchema = z
  .string()
  .max(maxCauseLength)
  .regex(/^[^\p{C}\p{Zl}\p{Zp}]*$/u)

/** The options of `study up` after whose change runs differ in more than their settings. */
export const inputNames = ['dataset', 'trainer'] as const
export type InputName = (typeof inputNames)[number]

const inputsSchema = z.record(z.enum(inputNames), digestSchema)
export type SiteInputs = z.infer<typeof inputsSchema>

/** So many names take less room than a cause. */
export const maxUnreadSettings = 8

/** What a site tells the others about its part in a run. */
export const siteStateSchema = z.object({
  state: stateSchema,
  /** It never quotes the script, whose output may contain data. */
  cause: causeSchema.optional(),
  /** The digest of the site's code. */
  code: digestSchema.optional(),
  /** The options that the site's operator has changed before or during this run. */
  newInputs: z.array(z.enum(inputNames)).max(inputNames.length).optional(),
  /** Whether the site's process was started again in the middle of the run. */
  hasResumed: z.boolean().optional(),
  /** The varied settings that the site's script has never read. */
  unread: z.array(settingPathSchema).max(maxUnreadSettings).optional(),
  /** Whether the site's script has used code outside the frozen copy. */
  isUnfrozen: z.boolean().optional(),
  /** With `--from`: whether the site begins with its local tensors from the end of that run, with older ones, or with none. */
  localTensors: z.enum(['kept', 'older', 'none']).optional(),
})
export type SiteState = z.infer<typeof siteStateSchema>

const runSchema = z.object({
  number: runNumberSchema,
  request: runRequestSchema,
  /** The state at this site. */
  state: stateSchema,
  /** Why the run has not finished. It may quote the script, so it stays at this site. */
  cause: z.string().optional(),
  /** In milliseconds since 1970. */
  startedAt: z.number().optional(),
  endedAt: z.number().optional(),
  swarmId: digestSchema.optional(),
  /** The digests of this site's options at the run's latest start. They stay at this site. */
  inputs: inputsSchema.optional(),
  /** Whether the run has begun with this site. Only such runs count towards `study.runs`. */
  hasRoster: z.boolean().optional(),
  /** Whether this site has missed the run although it was in contact with the founder. */
  wasKeptOut: z.boolean().optional(),
  /** Set once this site has fetched the result of a run that it has not finished. It has the summaries of `sites`. */
  fetched: z.object({ sites: z.array(peerIdSchema) }).optional(),
  /** Each site's own word, as the founder has passed it on. */
  sites: z.record(peerIdSchema, siteStateSchema),
})
export type StudyRun = z.infer<typeof runSchema>

/** Whether this site has the run's final model. */
export const hasResult = ({ state, fetched }: StudyRun): boolean =>
  state === 'finished' || fetched !== undefined

/** Returns the sites that say that they have finished the run. */
export const finishersOf = ({ sites }: Pick<StudyRun, 'sites'>): PeerId[] =>
  Object.keys(sites).filter((peer) => sites[peer]?.state === 'finished')

export interface StudyHistory {
  readonly study: Study
  readonly self: PeerId
  /** In the order of their numbers. */
  readonly runs: readonly StudyRun[]
  /** Whether this site's supervisor runs. If not, the states and the note date from its end. */
  readonly isRunning: boolean
  readonly isPaused: boolean
  /** What the supervisor is doing or waiting for. */
  readonly note: string
}

const statusSchema = z.object({ note: z.string(), isPaused: z.boolean() })

export const cancelledCause = 'the founder cancelled it'

/** Needs no lock, so it works beside a running supervisor. @throws STUDY_NOT_STARTED, STUDY_DAMAGED */
export async function readStudyHistory(data: string): Promise<StudyHistory> {
  const paths = studyPaths(data)
  const site = isPresent(paths.accepted) ? await readStudyJson(paths.site, siteFileSchema) : undefined
  if (site === undefined) throw studyError({ code: 'STUDY_NOT_STARTED', data })
  const study = await withStoredChanges(data, await readAcceptedStudy(data))
  const { note = '', isPaused = false } = (await readStudyJson(paths.status, statusSchema)) ?? {}
  const runs = (await readStudyRuns(data)).map((run): StudyRun => {
    const isCancelled = run.state === 'queued' && isPresent(runPaths(data, run.number).cancel)
    return isCancelled ? { ...run, state: 'cancelled', cause: cancelledCause } : run
  })
  return {
    study,
    self: site.peer,
    runs,
    isRunning: isLocked(paths.lock),
    isPaused: site.peer === study.terms.founder ? isPresent(paths.paused) : isPaused,
    note,
  }
}

/** Reads the records whose numbers are above `after`. @throws STUDY_DAMAGED */
export async function readStudyRuns(data: string, after = 0): Promise<StudyRun[]> {
  const { runs: folder } = studyPaths(data)
  const names = isPresent(folder) ? await readdir(folder) : []
  const numbers = new Set(names.filter((name) => /^\d+$/.test(name)).map(Number))
  const runs: StudyRun[] = []
  for (const number of [...numbers].filter((one) => one > after).sort((a, b) => a - b)) {
    const schema = runSchema.refine((run) => run.number === number)
    const run = await readStudyJson(runPaths(data, number).record, schema)
    if (run !== undefined) runs.push(run)
  }
  return runs
}

/** Compares with the latest run that has begun here, which may be the current one. A refused run hides no change. */
export function findNewInputs(runs: readonly StudyRun[], inputs: SiteInputs): InputName[] {
  const before = runs.findLast((run) => run.hasRoster)?.inputs ?? inputs
  return inputNames.filter((name) => before[name] !== inputs[name])
}
