/** Finds out what a record proves, and what its signers merely observed. It trusts no single statement. */

import type { Member, PeerId } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { verifyRoster } from '../../peer/membership/roster.ts'
import { hasMember } from '../../peer/membership/roster-history.ts'
import { verifyDocument } from '../../peer/membership/swarm-document.ts'
import { maxAttackersByRole, peersWithRole } from '../../protocols/roles.ts'
import { endsWithOneModel } from '../../protocols/traits.ts'
import { canChangeRoster, historyOf, recordF } from '../../settings/swarm-file/resize-swarm.ts'
import { parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { agreedNames } from './agreed-model.ts'
import { attendanceOf } from './attendance.ts'
import { openEnvelope, signerOf } from './envelope.ts'
import { recordError } from './errors.ts'
import { agreeOnRuns, predecessorOf, type RunSummary, totalsOf } from './lineage.ts'
import { confirmedRounds } from './rounds.ts'
import {
  commonestSettingsFirst,
  distanceTo,
  findVouchers,
  maxNearDistance,
  meaningOf,
  type Observation,
  parseStatement,
  recordSchema,
  type Statement,
  weightsOf,
} from './statement.ts'
import { lackingRounds, summariseRun, trainedRounds, unobservedRounds } from './summarise-run.ts'
import { agreed, safeLowerBound, safeMedian } from './witnesses.ts'

export type RecordFindings = Awaited<ReturnType<typeof checkRecord>>

/** @throws RECORD_UNREADABLE, RECORD_CHANGED, SWARM_* for settings that this medoid does not know */
export async function checkRecord(content: unknown, file: string) {
  const { data: record, error } = recordSchema.safeParse(content)
  if (record === undefined) {
    const reason = `it is not a record, because ${error.issues[0]?.path.join('.') || 'its content'} is missing or invalid`
    throw recordError({ code: 'RECORD_UNREADABLE', file, reason })
  }
  const changed = (reason: string) => recordError({ code: 'RECORD_CHANGED', file, reason })
  const signed = new Map<PeerId, Statement | undefined>()
  for (const envelope of record.envelopes) {
    const [signer, payload] = [signerOf(envelope), openEnvelope(envelope)]
    if (payload === undefined) throw changed(`the statement of ${signer} does not match its signature`)
    if (signed.has(signer)) throw changed(`it has two statements of ${signer}`)
    signed.set(signer, parseStatement(payload, record))
  }
  const origin = await findOrigin([...signed.values()].flatMap((one) => one ?? []))
  if (origin === undefined) throw changed('no statement has the swarm and the roster that the founder signed')
  const { swarm, roster, founder } = origin
  const history = historyOf(swarm, roster)
  const first = history.current
  const rosters = [{ members: first.members.map(({ peer }) => peer), f: first.f }]
  const changes = [...signed.values()].flatMap((one) => one?.predicate.changes ?? [])
  for (const change of canChangeRoster(swarm) ? changes : []) {
    history.add(change)
    const members = history.current.members.map(({ peer }) => peer)
    if (`${members.toSorted()}` !== `${rosters.at(-1)?.members.toSorted()}`)
      rosters.push({ members, f: history.current.f })
  }
  const { current } = history
  const f = recordF(swarm, current)
  const statements = new Map(
    [...signed].flatMap(([peer, one]) => (one && hasMember(current, peer) ? [[peer, one] as const] : [])),
  )
  const said = [...statements].map(([signer, { predicate }]) => ({ signer, ...predicate }))
  const members = [...new Set(rosters.flatMap(({ members }) => members))].map((peer) => {
    const seen = said.flatMap(({ signer, members }) => {
      const observation = members.find((one) => one.peer === peer)
      return observation ? { ...observation, signer } : []
    })
    const proofs = [
      ...history.changes.flatMap((one) => ('equivocation' in one ? one.equivocation : [])),
      ...seen.flatMap(({ equivocation }) => equivocation ?? []),
    ]
    const tag = proofs
      .values()
      .map((proof) => history.provenTag(peer, proof))
      .find(Boolean)
    const { predicate: own, subject } = statements.get(peer) ?? {}
    return {
      peer,
      name:
        swarm.settings.membership.names?.[peer] ??
        agreed(
          seen.map(({ name }) => name),
          f,
        ),
      isMember: hasMember(current, peer),
      /** The message of which the member provably signed two versions. */
      equivocation: tag && { step: tag.step, tag: formatTag(tag) },
      observed: combineObservations(seen, f),
      stated: own && {
        medoid: own.medoid,
        signedAt: own.signedAt,
        scripts: own.scripts,
        hasDiscarded: own.hasDiscarded,
        hasUnchangedRounds: own.hasUnchangedRounds,
        privacy: own.privacy,
        statistics: subject?.[0].digest.statisticsSha256,
      },
    }
  })
  const maxAttackers = maxAttackersByRole(swarm.protocol, f - swarm.protocol.serverF)
  const backing = (vouchers: readonly PeerId[]) => backingOf(vouchers, current.members, maxAttackers)
  // Evaluators can confirm what trainers have saved. With f = 0, one could otherwise pass off any file as the result.
  const backingOfResult = (vouchers: readonly PeerId[]) =>
    backing(vouchers.every((peer) => swarm.plan.evaluators?.has(peer)) ? [] : vouchers)
  const signersBy = (digestOf: (one: Statement) => string | undefined) =>
    Map.groupBy(statements.keys(), (peer) => digestOf(statements.get(peer) as Statement))
  const models = Array.from(signersBy(weightsOf), ([weights = '', savedBy]) => {
    const vouchers = findVouchers(weights, statements, current.members)
    const distanceOf = (peer: PeerId) => distanceTo(weights, statements.get(peer) as Statement) ?? 0
    const nearVouchers = vouchers.filter((peer) => distanceOf(peer) <= maxNearDistance)
    const distance = Math.max(...vouchers.map(distanceOf))
    return { weights, vouchers, nearVouchers, savedBy, distance, ...backingOfResult(vouchers) }
  })
  const tally = (digestOf: (one: Statement) => string | undefined) =>
    [...signersBy(digestOf)].flatMap(([digest, vouchers]) =>
      digest === undefined ? [] : { digest, vouchers, ...backingOfResult(vouchers) },
    )
  const attendance = attendanceOf(statements.values(), f)
  const previousRecords = said.flatMap(({ previousRecord }) => previousRecord ?? [])
  const previousRecord = agreed(previousRecords, f)
  const { settings } = swarm
  const { resultRole } = swarm.protocol
  const step = agreed(
    said.map(({ step }) => step),
    f,
  )
  const link = { swarm: record.swarm, step: step ?? settings.training.steps }
  const run = summariseRun(
    link,
    settings,
    members.map(({ peer }) => peer),
    statements,
    f,
  )
  return {
    ...{ swarm: record.swarm, roster: record.roster, founder, settings, f, rosters, members },
    step,
    attendance,
    ...(!attendance && said.some((one) => one.attendance) && { isAttendanceUnknown: true }),
    unobservedRounds: unobservedRounds(statements.values(), (settings.continues?.step ?? 0) + 1, run.step, f),
    lackingRounds: lackingRounds(
      statements,
      peersWithRole(current.members, resultRole),
      maxAttackers(resultRole),
    ),
    lineage: lineageOf(
      run,
      agreeOnRuns(
        predecessorOf(run),
        said.map(({ earlier = [] }) => earlier),
        f,
      ),
      settings,
    ),
    firstWeights: agreed(
      said.map(({ firstWeights }) => firstWeights),
      f,
    ),
    /** Members may hold different statements, so their files of the earlier record can differ. */
    previousRecords: previousRecord ? [previousRecord] : [...new Set(previousRecords)],
    models: models.sort((a, b) => b.vouching - b.f - (a.vouching - a.f)),
    /** Present if the members should have ended with one model, but have signed several. */
    ...(models.length > 1 && endsWithOneModel(swarm) && { isSplit: true }),
    /** The ONNX files. */
    graphs: tally(({ subject }) => subject[1]?.digest.graphSha256),
    /** The same without statistics of batch normalisation, by the signers that find these statistics typical. */
    sharedGraphs: (statistics = '') =>
      tally(({ subject, predicate }) =>
        predicate.typicalStatistics?.includes(statistics) ? subject[1]?.digest.sharedGraphSha256 : undefined,
      ),
    agreedFiles: agreedNames.flatMap((name) =>
      tally(({ subject }) => subject.find((one) => one.name === name)?.digest.sha256),
    ),
    countersignatures: record.envelopes.reduce((sum, one) => sum + one.countersignatures, 0),
    backing,
    /** The classes, the scaling and the loss. */
    meanings: tally(meaningOf),
    /** The signers whose statement is malformed or about another run, or who are no members at the end. */
    setAside: [...signed.keys()].filter((peer) => !statements.has(peer)),
  }
}

/** Counts the vouchers in the role where they exceed its attackers most. More than f of one role include an honest one. */
function backingOf(
  vouchers: readonly PeerId[],
  members: readonly Member[],
  maxAttackers: (role: string) => number,
) {
  return Array.from(
    Map.groupBy(members, ({ role }) => role),
    ([role, all]) => {
      const vouching = all.filter(({ peer }) => vouchers.includes(peer)).length
      return { role, vouching, of: all.length, f: maxAttackers(role) }
    },
  ).reduce((a, b) => (a.vouching === 0 || (b.vouching > 0 && b.vouching - b.f > a.vouching - a.f) ? b : a))
}

/** Returns the swarm and its first roster, from a statement that has the founder's signatures of both. */
async function findOrigin(statements: readonly Statement[]) {
  const passes = (check: Promise<void>) =>
    check.then(
      () => true,
      () => false,
    )
  for (const { predicate } of commonestSettingsFirst(statements)) {
    const { swarm: document, roster: signed } = predicate
    if (!(await passes(verifyDocument(document)))) continue
    const { founder } = document
    const swarm = parseSwarmDescription(document.description)
    if (await passes(verifyRoster(signed, { document, roles: swarm.roles, self: undefined })))
      return { swarm, roster: signed.roster, founder }
  }
  return undefined
}

function lineageOf(run: RunSummary, earlier: readonly RunSummary[], { weights, model }: SwarmSettings) {
  const { continues, hasWeights = weights !== 'none' } = earlier.at(-1) ?? run
  /** The last round of the earlier runs about which the record says nothing. */
  const unknownUntil = continues?.step
  const ofModel = typeof model === 'number' ? 'script' : isModelFile(model) ? 'onnx' : 'seed'
  const members = totalsOf([run, ...earlier], unknownUntil === undefined && !hasWeights)
  return { earlier, unknownUntil, origin: hasWeights ? 'weights' : ofModel, members } as const
}

function combineObservations(seen: readonly (Observation & { signer: PeerId })[], f: number) {
  const median = (key: 'size' | 'ignored' | 'meanWeight' | 'waitedMs') =>
    safeMedian(
      seen.map((one) => one[key]),
      f,
    )
  const accusations = seen.flatMap(({ signer, faults }) =>
    Object.keys(faults).map((code) => ({ signer, code })),
  )
  return {
    rounds: confirmedRounds(
      seen.map(({ rounds }) => rounds),
      f,
    ),
    ...{ size: median('size'), trained: trainedRounds(seen, f), ignored: median('ignored') },
    waitedMs: median('waitedMs'),
    /** No member waits for itself, so among four, one missing statement leaves too few for the median. */
    leastWaitedMs: safeLowerBound(
      seen.map(({ waitedMs }) => waitedMs),
      f,
    ),
    meanWeight: median('meanWeight'),
    faults: Array.from(
      Map.groupBy(accusations, ({ code }) => code),
      ([code, all]) => ({
        code,
        witnesses: all.map(({ signer }) => signer),
      }),
    ),
  }
}
