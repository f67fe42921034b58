/** Checks a fetched record and model. It trusts neither their sender nor the founder. */
import { isFinalModel, openRecord, type StoredRecord } from '../../daemon/run/stored-record.ts'
import { readMembership } from '../../daemon/state/state-directory.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { verifyRoster } from '../../peer/membership/roster.ts'
import { swarmIdOf, verifyDocument } from '../../peer/membership/swarm-document.ts'
import { openEnvelope, signerOf } from '../../results/record/envelope.ts'
import { openPortableModel } from '../../results/record/portable-model.ts'
import {
  commonestSettingsFirst,
  parseStatement,
  recordSchema,
  weightsOf,
} from '../../results/record/statement.ts'
import { openWeightFile } from '../../results/record/weights.ts'
import { agreed } from '../../results/record/witnesses.ts'
import { acceptRun } from '../acceptance.ts'
import type { StudyRun } from '../history.ts'
import { runPaths } from '../study-directory.ts'
import type { Study } from '../study-file.ts'
import type { SiteSummary } from './site-summary.ts'

/** The limits on runs and dates are about starting a run, not about its results. */
const noPast = { runs: [], now: 0 }

/**
 * Returns the record if it is of this run, has the settings and members that this site derives from its own study file,
 * and names a final model.
 *
 * @param state the run's state directory
 */
export async function checkFetchedRecord(
  study: Study,
  run: StudyRun,
  state: string,
  content: unknown,
): Promise<StoredRecord> {
  const stored = recordSchema.safeParse(content).data
  if (stored === undefined) throw new Error('its record is malformed')
  const payloads = stored.envelopes.map(openEnvelope)
  // `medoid verify` would refuse such a file.
  if (payloads.includes(undefined) || new Set(stored.envelopes.map(signerOf)).size < payloads.length)
    throw new Error('its record has a forged or repeated statement')
  const statements = payloads.flatMap((payload) => parseStatement(payload ?? '', stored) ?? [])
  let refusal: unknown = new Error('its record has no valid statement')
  // A member may have signed its statement with a damaged copy of the founder's signatures.
  for (const { predicate } of commonestSettingsFirst(statements)) {
    const { swarm: document, roster: signed } = predicate
    try {
      await verifyDocument(document)
      const { roles } = acceptRun(study, { ...run, document }, noPast)
      await verifyRoster(signed, { document, roles, self: undefined })
    } catch (error) {
      refusal = error
      continue
    }
    const changes = statements.flatMap(({ predicate }) => predicate.changes)
    const record = await openRecord(
      state,
      { document, signed, changes, addresses: {}, hasBegun: true },
      content,
    )
    if ([...record.statements.values()].some((one) => isFinalModel(record, weightsOf(one)))) return record
    throw new Error(`at most f = ${record.f} members vouch for any model in its record`)
  }
  throw refusal
}

/**
 * The signed settings do not name the run of `--from`, but the members' statements name its swarm. Those of 0.5.0 do not.
 *
 * @param data the study's directory
 */
export async function checkFetchedSource(
  data: string,
  { number, request: { from } }: StudyRun,
  { statements, f }: StoredRecord,
): Promise<void> {
  const sources = Array.from(statements.values(), ({ predicate }) => predicate.source?.swarm)
  const source = agreed(sources, f)
  if (from === undefined || source === undefined) return
  const swarmOf = async (run: number) => {
    const membership = await readMembership(runPaths(data, run).state)
    return membership && swarmIdOf(membership.document)
  }
  const expected = await swarmOf(from)
  let isOther = expected !== undefined && expected !== source
  // A site that lacks the run of `from` may still know the source as another run.
  for (let run = 1; expected === undefined && !isOther && run < number; run++)
    isOther = (await swarmOf(run)) === source
  if (isOther) throw new Error(`its run ${number} did not start from the model of run ${from}`)
}

export type ModelForm = NonNullable<SiteSummary['model']>

/** Returns the size and the header that more than f members state for the model's file. */
export function agreeOnForm(
  { history, f }: StoredRecord,
  summaries: ReadonlyMap<PeerId, SiteSummary>,
): ModelForm {
  const forms = history.current.members.map(({ peer }) => summaries.get(peer)?.model)
  const form = agreed(forms, f)
  if (form === undefined) throw new Error(`at most f = ${f} members have described the model's file so far`)
  return form
}

/**
 * Returns the digest of the file's weights if it holds a final model of the run.
 *
 * @param isOwn whether this site has saved the file, which may then have its own results in its metadata
 */
export async function findFinalWeights(
  path: string,
  record: StoredRecord,
  form: ModelForm,
  isOwn: boolean,
): Promise<string | undefined> {
  await using model = await openPortableModel(path).catch(() => undefined)
  if (model?.headerDigest !== form.headerDigest || !(isOwn || model.isUnchanged)) return undefined
  const weights = await (await openWeightFile(path)).digest()
  return isFinalModel(record, weights) ? weights : undefined
}
