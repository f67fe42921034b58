/** The training record: a stranger's record.json, the members' statements, and their statistics of batch normalisation. */
import assert from 'node:assert/strict'
import { mkdtempDisposable, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fallbackRule } from '../../../../src/agreement/guard.ts'
import { verifyRecord } from '../../../../src/cli/verify/verify.ts'
import { parseJson } from '../../../../src/daemon/state/stored-file.ts'
import { decodeStatistics, statisticsProtocol } from '../../../../src/results/record/agreed-model.ts'
import { parseStatement, type Statement } from '../../../../src/results/record/statement.ts'
import { sealedBy, signedRun } from '../../../unit/results/record/signed-run.ts'
import { oneOf, refusing } from '../target.ts'

const folder = await mkdtempDisposable(join(tmpdir(), 'medoid-fuzz-records-'))
export const close = folder.remove

const weights = 'a'.repeat(64)
const run = await signedRun(4, { training: { steps: 10 } })
const honest = run.statement(weights, {
  members: run.peers.map((peer) => ({ peer, rounds: [[1, 10]], trained: 10, ignored: 0, faults: {} })),
})

/** Runs `medoid verify --card`. */
async function verify(record: Buffer): Promise<void> {
  const [file, card] = [join(folder.path, 'record.json'), join(folder.path, 'card.md')]
  await writeFile(file, record)
  await rm(card, { force: true })
  await verifyRecord(file, undefined, { json: false, card }, (line) =>
    assert.doesNotMatch(line, /(?!\n)\p{Cc}/u, 'a record can control the terminal'),
  )
}

/**
 * No mutation keeps a signature valid. So the input is the JSON of a statement's claims, which `forgers` members then
 * sign. `PEER0` to `PEER3` stand for the members' ids. Returns undefined if the statement is malformed.
 */
function recordWith(claims: Buffer, forgers: number): Buffer | undefined {
  const text = run.peers.reduce((text, peer, i) => text.replaceAll(`PEER${i}`, peer), claims.toString())
  const parsed = parseJson(text) as Partial<Statement> | undefined
  const forged = { ...honest, ...parsed, predicate: { ...honest.predicate, ...parsed?.predicate } }
  if (parsed === undefined || parseStatement(JSON.stringify(forged), run.id) === undefined) return undefined
  const envelopes = run.members.map((member, i) => sealedBy(member, i < forgers ? forged : honest))
  return Buffer.from(JSON.stringify({ ...run.id, envelopes }))
}

/** Whatever one member of four signs, the record must be accepted. */
async function oneForger(claims: Buffer): Promise<boolean> {
  const record = recordWith(claims, 1)
  if (record !== undefined) await verify(record)
  return record !== undefined
}

async function onlyForgers(claims: Buffer): Promise<boolean> {
  const record = recordWith(claims, run.members.length)
  return record !== undefined && refusing(verify)(record)
}

/** False statistics of one member among four must not move the agreed ones. */
function statistics(bytes: Buffer): boolean {
  const own = Float32Array.of(0, -1, 1, 2)
  const values = decodeStatistics(bytes, own.byteLength)
  if (values !== undefined) assert.deepEqual(fallbackRule.aggregate([own, values, own, own], 1), own)
  return values !== undefined
}

function statisticsAnswer(bytes: Buffer): boolean {
  const answer = statisticsProtocol.answer.safeParse(parseJson(bytes.toString())).data
  return answer !== undefined && statistics(Buffer.from(answer.statistics, 'base64'))
}

export const fuzz = oneOf(refusing(verify), oneForger, onlyForgers, statistics, statisticsAnswer)
