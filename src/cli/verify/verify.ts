/** `medoid verify`: checks a record, and a model against it. It needs no network and no state directory. */

import { readFile, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isPresent, throwIfUnreadable } from '../../daemon/state/damage/unreadable-file.ts'
import { refuseInputs, writeOutputFile } from '../../daemon/state/output-file.ts'
import { parseJson } from '../../daemon/state/stored-file.ts'
import { poolStoredScores, scoresFile, scoresName } from '../../daemon/state/stored-scores.ts'
import { isPeerId } from '../../peer/identity.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { maxStatementBytes } from '../../peer/limits/statements.ts'
import { isSummarised } from '../../results/dashboard/large-swarm.ts'
import { checkRecord } from '../../results/record/check-record.ts'
import { recordError } from '../../results/record/errors.ts'
import { findModel, type VouchedModel } from '../../results/record/find-model.ts'
import { journalName, journalSchema } from '../../results/record/journal.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { utf8Decoder } from '../../util/utf8.ts'
import { parseThreshold } from '../shared/threshold-option.ts'
import { describeRecord, modelCard, recordLines } from './describe-record.ts'
import { judge } from './verdict.ts'

export interface VerifyFlags {
  readonly swarmId?: string
  readonly roster?: string
  /** The peer ids that must vouch for the model. */
  readonly signer?: readonly string[]
  readonly card?: string
  /** The probability for the card's pooled sensitivity and specificity, as typed. */
  readonly threshold?: string
  readonly json: boolean
  /** Whether to list every member of a large swarm. */
  readonly all?: boolean
}

/** @throws RECORD_*, COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN */
export async function verifyRecord(
  file: string,
  modelFile: string | undefined,
  flags: VerifyFlags,
  print: (line: string) => void,
): Promise<void> {
  const { signer: signers = [] } = flags
  const value = signers.find((one) => !isPeerId(one))
  if (value !== undefined)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--signer',
      value,
      allowed: 'a peer id, as medoid key prints it',
    })
  const threshold = parseThreshold(flags.threshold)
  if (flags.threshold !== undefined && flags.card === undefined)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--threshold',
      value: flags.threshold,
      allowed: 'used with --card FILE, which shows its figures',
    })
  const journalFile = join(dirname(file), journalName)
  await refuseInputs(flags.card, [file, modelFile ?? file, journalFile])
  const { bytes, content } = await readJsonFile(file)
  const findings = await checkRecord(content, file)
  const { settings } = findings
  for (const [option, pinned, found] of [
    ['--swarm-id', flags.swarmId, findings.swarm],
    ['--roster', flags.roster, findings.roster],
  ] as const)
    if ((pinned?.toLowerCase() ?? found) !== found)
      throw recordError({ code: 'RECORD_OTHER_RUN', option, found })
  const model: VouchedModel | undefined =
    modelFile === undefined
      ? findings.models[0]
      : await reading(modelFile, (path) => findModel(findings, path))
  const { weights, vouching = 0, f = findings.f } = model ?? {}
  const isListed = flags.swarmId !== undefined && settings.membership.policy === 'listed'
  const isPinned = isListed || flags.roster !== undefined
  const areAllKnown = isPinned || findings.members.every(({ peer }) => signers.includes(peer))
  const missing = signers.filter((peer) => !model?.vouchers.includes(peer))
  const isVouched = model !== undefined && vouching > f && missing.length === 0
  const { lines: verdict = [], reservations = [] } = isVouched
    ? judge(findings, model, { file: modelFile, isPinned, signers })
    : {}
  const isAccepted = isVouched && reservations.length === 0
  const record = toHex(sha256(bytes))
  const owner = findings.members.find(({ peer }) => model?.statisticsSigners?.includes(peer))
  const isLarge = isSummarised(settings)
  const isBrief = isLarge && !flags.all
  const summary = { isAccepted, isPinned, verdict, reservations, weights, record }
  if (flags.json) print(JSON.stringify({ ...summary, statisticsOf: owner?.name ?? owner?.peer, ...findings }))
  else
    for (const line of [
      `Record ${record}`,
      ...recordLines(describeRecord(findings, areAllKnown, isBrief)),
      ...(isBrief ? ['This is a summary. --all lists every member with its peer id.'] : []),
      ...verdict,
    ])
      print(line)
  if (modelFile !== undefined && model === undefined)
    throw recordError({ code: 'RECORD_OTHER_MODEL', file: modelFile })
  if (vouching <= f) throw recordError({ code: 'RECORD_TOO_FEW', vouching, f })
  if (missing.length > 0) throw recordError({ code: 'RECORD_OTHER_SIGNERS', missing })
  if (flags.card !== undefined) {
    const journal = await readJsonFile(journalFile).catch(throwIfUnreadable(journalFile))
    const { result, roster, ...published } = journalSchema.safeParse(journal?.content).data ?? {}
    const about = { ...findings, models: findings.models.filter((one) => one.weights === weights) }
    const scores = await scoresFile(dirname(file)).read()
    const pooledScores = scores?.roster === findings.roster ? poolStoredScores(scores, threshold) : []
    if (threshold !== undefined && pooledScores.length === 0)
      throw commandError({ code: 'COMMAND_NO_SCORES', data: dirname(file) })
    const isDamaged = scores === undefined && isPresent(join(dirname(file), scoresName))
    const sentences = [
      ...(isDamaged
        ? [`They are missing, because ${scoresName} is damaged. Ask another member for its card.`]
        : []),
      ...(pooledScores.length > 0 && findings.models.length > 1
        ? [
            'The members have signed different models, and each has scored its own. So not all scores are of this model.',
          ]
        : []),
    ]
    const doubts =
      sentences.length > 0 ? [{ title: "Doubts about the results of all sites' cases", sentences }] : []
    const card = modelCard(
      about,
      [{ title: 'Verdict', sentences: verdict }, ...describeRecord(about, areAllKnown, isLarge), ...doubts],
      result?.weights === weights ? result : undefined,
      { ...(roster === findings.roster && published), pooledScores },
      isLarge ? describeRecord(about, areAllKnown) : undefined,
    )
    await writeOutputFile(flags.card, card)
  }
  // Without a model file, the caller only wants the card, which states the verdict.
  const isOnlyCard = flags.card !== undefined && modelFile === undefined
  if (!isAccepted && !isOnlyCard) throw recordError({ code: 'RECORD_NOT_ACCEPTED', reservations })
}

function readJsonFile(file: string) {
  return reading(file, async (path, size) => {
    if (size > maxMembers * maxStatementBytes) throw new Error('it is larger than any record')
    const bytes = await readFile(path)
    return { bytes, content: parseJson(utf8Decoder()(bytes)) }
  })
}

async function reading<T>(file: string, read: (path: string, size: number) => Promise<T>): Promise<T> {
  try {
    const status = await stat(file)
    if (!status.isFile()) throw new Error('it is not a regular file')
    return await read(file, status.size)
  } catch (cause) {
    throw recordError({ code: 'RECORD_UNREADABLE', file, reason: reasonOf(cause) }, { cause })
  }
}
