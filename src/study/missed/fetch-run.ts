/**
 * Fetches the result of one run from one site, into the run's state directory. Every step can be repeated, and the
 * history notes the result last. So a kill at any point only delays it.
 */

import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { StoredRecord } from '../../daemon/run/stored-record.ts'
import { writeWithChecksumFile } from '../../daemon/state/damage/checksum-file.ts'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import { copyIdentity } from '../../daemon/state/key.ts'
import {
  isInUse,
  makeStateDirectory,
  modelPath,
  writeMembership,
} from '../../daemon/state/state-directory.ts'
import { statePath } from '../../daemon/state/state-files.ts'
import { parseJson } from '../../daemon/state/stored-file.ts'
import { maxMetricsBytes } from '../../peer/limits/notes.ts'
import { maxStatementBytes } from '../../peer/limits/statements.ts'
import { openPortableModel } from '../../results/record/portable-model.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { requireStudyRoom } from '../disk.ts'
import { settingsOfRun } from '../run-settings.ts'
import type { StudySite } from '../site.ts'
import { runPaths } from '../study-directory.ts'
import {
  agreeOnForm,
  checkFetchedRecord,
  checkFetchedSource,
  findFinalWeights,
  type ModelForm,
} from './check-fetched.ts'
import { writeFetchedStatus } from './fetched-status.ts'
import { isSameRequest } from './request-digest.ts'
import { openSummary, readSummaries, storeSummary } from './site-summary.ts'
import { type RunFile, signedSummarySchema } from './transfer-messages.ts'

/** Yields a file of the run from `offset` on, and throws if it has more than `maxBytes`. */
export type DownloadFile = (file: RunFile, maxBytes: number, offset?: number) => AsyncIterable<Uint8Array>

/** The text of a summary is quoted once more. */
const maxSummaryBytes = 2 * maxMetricsBytes

/** Stores the valid summaries among those that the founder has collected. */
export async function fetchSummaries(site: StudySite, number: number, download: DownloadFile): Promise<void> {
  const { data, study, identity } = site.options
  const run = site.book.get(number)
  const { n } = settingsOfRun(study, run)
  const content = parseJson(`${await buffer(download('summaries', n * maxSummaryBytes))}`)
  const stored = await readSummaries(data, number)
  for (const signed of signedSummarySchema.array().max(n).safeParse(content).data ?? []) {
    const isWanted = signed.run === number && signed.site !== identity.peer && signed.site in run.sites
    if (!isWanted || stored.get(signed.site)?.signed.text === signed.text) continue
    if ((await openSummary(study.id, signed)) !== undefined) await storeSummary(data, signed)
  }
}

/** After the first success, it only takes in the summaries that have arrived since. */
export async function fetchResult(site: StudySite, number: number, download: DownloadFile): Promise<void> {
  const { data, study, identity, maxDiskBytes } = site.options
  const run = site.book.get(number)
  const { state } = runPaths(data, number)
  if (isInUse(state)) throw new Error(`a process still uses ${state}`)
  const recordPath = statePath(state, 'record.json')
  // Each member has one statement, with a signature and some field names around it.
  const maxRecordBytes = (settingsOfRun(study, run).n + 1) * maxStatementBytes
  const isNew = run.fetched === undefined
  const text = await (isNew ? buffer(download('record', maxRecordBytes)) : readFile(recordPath))
  const record = await checkFetchedRecord(study, run, state, parseJson(`${text}`))
  if (isNew) await checkFetchedSource(data, run, record)
  const summaries = await readSummaries(data, number)
  const form = agreeOnForm(record, summaries)

  const draft = join(runPaths(data, number).folder, 'fetched.tmp')
  let weights = await findFinalWeights(modelPath(state), record, form, true)
  if (weights === undefined) {
    const present = (await stat(draft).catch(() => undefined))?.size ?? 0
    // The draft and its copy exist together for a moment.
    await requireStudyRoom(data, text.length + 2 * form.bytes - present, maxDiskBytes)
    weights = await downloadModel(draft, present, { record, form, download })
    await makeStateDirectory(state)
    if (isPresent(modelPath(state)))
      await rename(modelPath(state), statePath(state, 'medoid-unfinished.safetensors'))
    await using fetched = await openPortableModel(draft)
    await fetched.saveAs(modelPath(state))
  }
  await rm(draft, { force: true })
  if (isNew) {
    await copyIdentity(data, state)
    await writeMembership(state, { ...record.membership, changes: [...record.history.changes] })
    await writeFileAtomic(recordPath, text)
    await extractStatistics(state)
  }
  await writeFetchedStatus(state, identity.peer, { record, summaries, weights })
  // A restored founder may have learned meanwhile that the number belongs to another run.
  if (!isSameRequest(site.book.get(number).request, run.request)) throw new Error('the run was replaced')
  site.book.update(number, { fetched: { sites: [...summaries.keys()] } })
}

/** Puts the common statistics next to the model, as at a site that has trained. */
async function extractStatistics(state: string): Promise<void> {
  await using model = await openPortableModel(modelPath(state))
  if (model.statistics !== undefined)
    await writeWithChecksumFile(statePath(state, 'medoid-statistics.json'), model.statistics)
}

interface WantedModel {
  readonly record: StoredRecord
  readonly form: ModelForm
  readonly download: DownloadFile
}

/** Continues the file after its `present` bytes, and returns the digest of its weights. A wrong file is removed. */
async function downloadModel(path: string, present: number, wanted: WantedModel): Promise<string> {
  const { record, form, download } = wanted
  if (present < form.bytes)
    await writeFile(path, download('model', form.bytes, present), { flag: 'a', flush: true })
  const weights = await findFinalWeights(path, record, form, false)
  if (weights !== undefined) return weights
  await rm(path)
  // The first part may stem from a liar, or from an honest site whose model differs in some bits.
  if (present > 0) return downloadModel(path, 0, wanted)
  throw new Error(`at most f = ${record.f} members vouch for the model that it has sent`)
}
