/**
 * What a site signs about a run, in addition to its statement in the record. The founder passes summaries on to the sites
 * that have missed the run, and can withhold them, but not change them.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { throwIfUnreadable } from '../../daemon/state/damage/unreadable-file.ts'
import { readRunState } from '../../daemon/state/run-state.ts'
import { modelPath } from '../../daemon/state/state-directory.ts'
import { jsonFile, parseJson } from '../../daemon/state/stored-file.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { isSignedBy, signDocumentBytes } from '../../peer/identity.ts'
import { maxMetricNames } from '../../peer/limits/notes.ts'
import { digestSchema } from '../../peer/membership/swarm-document.ts'
import { measurementSchema } from '../../peer/services/published-metrics.ts'
import { journalName, journalSchema } from '../../results/record/journal.ts'
import { openPortableModel } from '../../results/record/portable-model.ts'
import { makeDirectory } from '../../util/write-file.ts'
import { hasEnded, type SiteState, type StudyRun } from '../history.ts'
import type { SiteOptions } from '../site.ts'
import { runPaths, writeStudyJson } from '../study-directory.ts'
import { type SignedSummary, signedSummarySchema } from './transfer-messages.ts'

const summarySchema = z.object({
  /** Whether the site publishes its metrics now. If not, it has withdrawn any earlier `measurement`. */
  isPublishing: z.boolean(),
  /** The last result that the site has published during the run. */
  measurement: measurementSchema
    .refine(({ metrics = {} }) => Object.keys(metrics).length <= maxMetricNames)
    .optional(),
  /** The file with the final model. The record covers only its weights. */
  model: z.object({ bytes: z.int().min(1), headerDigest: digestSchema }).optional(),
  closingSpread: z.number().min(0).optional(),
})
export type SiteSummary = z.infer<typeof summarySchema>

/** The signed bytes of a poll begin with a peer id instead. */
const signedBytes = (study: string, run: number, text: string) =>
  Buffer.from(['summary', study, run, text].join('\0'))

/** Whether a site has accepted the run, and has ended it. */
export const hasSummary = (site: SiteState | undefined): boolean =>
  hasEnded(site?.state) && site?.code !== undefined

/** A missing or damaged file leaves its part out. @throws DAEMON_FILE_UNREADABLE, because a site is asked only once */
export async function signOwnSummary(options: SiteOptions, run: StudyRun): Promise<SignedSummary> {
  const { data, study, identity, isPublishing = false } = options
  const { state } = runPaths(data, run.number)
  const journal = await jsonFile(state, journalName, journalSchema)
    .read()
    .catch(throwIfUnreadable(join(state, journalName)))
  const summary: SiteSummary = {
    isPublishing,
    measurement: isPublishing ? journal?.published?.[identity.peer] : undefined,
    ...(run.state === 'finished' && (await describeResult(state).catch(throwIfUnreadable(modelPath(state))))),
  }
  const text = JSON.stringify(summary)
  const signature = await signDocumentBytes(identity, 'study', signedBytes(study.id, run.number, text))
  return { run: run.number, site: identity.peer, text, signature: Buffer.from(signature).toString('base64') }
}

async function describeResult(state: string): Promise<Partial<SiteSummary>> {
  await using model = await openPortableModel(modelPath(state))
  const { lastStart } = await readRunState(state)
  return {
    model: { bytes: model.bytes, headerDigest: model.headerDigest },
    closingSpread: lastStart instanceof Error ? undefined : lastStart?.peer.status?.model?.before,
  }
}

/** Returns undefined unless the summary is valid, and its site has signed it for this study. */
export async function openSummary(study: string, signed: SignedSummary): Promise<SiteSummary | undefined> {
  const { run, site, text, signature } = signed
  const isValid = await isSignedBy(
    site,
    'study',
    signedBytes(study, run, text),
    Buffer.from(signature, 'base64'),
  )
  return isValid ? summarySchema.safeParse(parseJson(text)).data : undefined
}

const summaryFolder = (data: string, run: number) => join(runPaths(data, run).folder, 'summaries')

export async function storeSummary(data: string, signed: SignedSummary): Promise<void> {
  const folder = summaryFolder(data, signed.run)
  await makeDirectory(folder, { mode: 0o700 })
  await writeStudyJson(join(folder, `${signed.site}.json`), signed)
}

export interface StoredSummary extends SiteSummary {
  readonly signed: SignedSummary
}

/** Returns the other sites' summaries. A damaged file counts as missing, so the site is asked again. */
export async function readSummaries(data: string, run: number): Promise<Map<PeerId, StoredSummary>> {
  const folder = summaryFolder(data, run)
  const summaries = new Map<PeerId, StoredSummary>()
  for (const name of (await readdir(folder).catch(() => [])).filter((one) => one.endsWith('.json')).sort()) {
    const text = await readFile(join(folder, name), 'utf8').catch(() => '')
    const signed = signedSummarySchema.safeParse(parseJson(text)).data
    const summary = signed && summarySchema.safeParse(parseJson(signed.text)).data
    if (signed && summary) summaries.set(signed.site, { ...summary, signed })
  }
  return summaries
}
