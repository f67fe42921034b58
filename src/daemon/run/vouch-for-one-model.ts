/** The work after the first statements, by which members come to vouch for one model although their files differ. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fallbackRule } from '../../agreement/guard.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { Host } from '../../peer/host/host.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import { statementGraceMs } from '../../peer/limits/statements.ts'
import { call } from '../../peer/membership/json-call.ts'
import { fileFetcher } from '../../peer/services/member-files.ts'
import { pollMembers } from '../../peer/services/poll-members.ts'
import {
  agreedNames,
  decodeStatistics,
  statisticsProtocol,
  writeAgreedModel,
} from '../../results/record/agreed-model.ts'
import type { StatementExchange } from '../../results/record/exchange.ts'
import { findNearModels, needsComparison } from '../../results/record/near-models.ts'
import { isFirstForm, type Statement, statisticsOf, weightsOf } from '../../results/record/statement.ts'
import { openWeightFile } from '../../results/record/weights.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { fileTimeoutMs } from '../recovery/handover.ts'
import { modelPath } from '../state/state-directory.ts'

export interface Comparison {
  readonly host: Host
  readonly exchange: StatementExchange
  readonly data: string
  readonly own: Statement
  /** The statements of the members with this peer's role, its own included. */
  readonly signed: readonly (readonly [PeerId, Statement])[]
  readonly f: number
  /** Their data must not shape the agreed model. */
  readonly evaluators?: ReadonlySet<PeerId> | undefined
  readonly recordF: number
  /** Replaces this member's statement. */
  readonly seal: (statement: Statement) => void
  readonly signal: AbortSignal
}

export async function vouchForNearModels(comparison: Comparison): Promise<void> {
  const { host, exchange, data, own, signed, f, recordF, seal, signal } = comparison
  const all = new Map(signed.map(([peer, statement]) => [peer, weightsOf(statement)]))
  if (own.predicate.near || !needsComparison(weightsOf(own), [...all.values()], f, recordF)) return
  const file = await openWeightFile(modelPath(data))
  const timeoutMs = Math.ceil(fileTimeoutMs(all.size * file.bytes))
  const deadline = AbortSignal.timeout(timeoutMs)
  const fetch = async (peer: PeerId) => {
    // A member has left only if its connection stays away.
    if (!exchange.connected().has(peer)) await systemClock.sleep(statementGraceMs, { signal })
    if (!exchange.connected().has(peer)) return undefined
    const until = AbortSignal.any([signal, deadline])
    const request = { name: 'final-weights', maxBytes: file.bytes, signal: until } as const
    return fileFetcher(host)(peer, request).catch(() => void signal.throwIfAborted())
  }
  const others = new Map([...all].filter(([, weights]) => weights !== weightsOf(own)))
  seal({ ...own, predicate: { ...own.predicate, near: await findNearModels(file, others, f, fetch) } })
  const isComparing = (peer: PeerId) => all.has(peer) && !exchange.statements.get(peer)?.predicate.near
  await exchange.settle(signal, isComparing, 2 * timeoutMs)
}

/** Saves and signs the agreed model, if more than 2f members with the same weights send the statistics that they signed. */
export async function signAgreedModel(comparison: Comparison): Promise<void> {
  const { host, exchange, data, own, signed, f, seal, signal } = comparison
  if (own.predicate.statisticsFrom || isFirstForm(own)) return
  const mine = await (await openWeightFile(modelPath(data))).statistics()
  if (mine === undefined) return
  const alike = new Map(signed.filter(([, one]) => weightsOf(one) === weightsOf(own) && !isFirstForm(one)))
  const answers = await Promise.all(
    Array.from(alike, async ([peer, statement]) => {
      if (comparison.evaluators?.has(peer)) return []
      const bytes = peer === host.self ? mine : await fetchStatistics(peer, comparison)
      const digest = toHex(sha256(bytes))
      const values = decodeStatistics(bytes, mine.length)
      return values !== undefined && digest === statisticsOf(statement) ? [{ peer, values, digest }] : []
    }),
  )
  const valid = answers.flat().sort((a, b) => (a.peer < b.peer ? -1 : 1))
  const vectors = valid.map(({ values }) => values)
  const { files = [], isTypical } =
    vectors.length > 2 * f ? await writeAgreedModel(data, fallbackRule.aggregate(vectors, f)) : {}
  // These would be the files of the previous run, which `round-N` has.
  if (files.length === 0 && own.predicate.previousRecord)
    for (const name of agreedNames) await rm(join(data, name), { force: true })
  const statisticsFrom = valid.map(({ peer }) => peer)
  const typicalStatistics = valid.filter(({ values }) => isTypical?.(values)).map(({ digest }) => digest)
  seal({
    ...own,
    subject: [...own.subject, ...files],
    predicate: { ...own.predicate, statisticsFrom, typicalStatistics },
  })
  const isAgreeing = (peer: PeerId) =>
    alike.has(peer) && !exchange.statements.get(peer)?.predicate.statisticsFrom
  await exchange.settle(signal, isAgreeing, 2 * callTimeoutMs)
}

/** Returns no bytes if the member has left, or does not send its statistics in time. */
export function fetchStatistics(
  peer: PeerId,
  {
    exchange,
    signal,
  }: { readonly exchange: Pick<StatementExchange, 'connected'>; readonly signal: AbortSignal },
): Promise<Buffer> {
  return pollMembers({
    peers: [peer],
    ask: () => call(exchange.connected().get(peer), statisticsProtocol, {}),
    // A member that has restarted has none until it has read its model again.
    isFinal: ({ statistics }) => statistics !== '',
    decide(answers, waitedMs) {
      const { statistics = '' } = answers.get(peer) ?? {}
      const limitMs = exchange.connected().has(peer) ? callTimeoutMs : statementGraceMs
      return statistics !== '' || waitedMs >= limitMs ? Buffer.from(statistics, 'base64') : undefined
    },
    clock: systemClock,
    signal,
  })
}
