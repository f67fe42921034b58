/**
 * The size of the record, and the time to make and to verify it:
 *
 *     npx node bench/record.ts [--members 32] [--rounds 1000] [--parameters 1e6]
 *
 * Nobody trains. Each member notes all rounds of all members in its journal, with a share of rounds missed at random. It then
 * hashes the model, signs, exchanges statements with all others over TCP, and writes the record. All members run in
 * this process, so a member's time is the processor time divided by their number.
 */
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { verifyRecord } from '../src/cli/verify/verify.ts'
import { modelShape, writeModel } from '../src/model/files/model-file.ts'
import { sealEnvelope } from '../src/results/record/envelope.ts'
import { StatementExchange } from '../src/results/record/exchange.ts'
import { type Journal, noteTraining, noteWeight, observationsIn } from '../src/results/record/journal.ts'
import { openWeightFile } from '../src/results/record/weights.ts'
import { seededRandom } from '../src/util/prng.ts'
import { writeFileAtomic } from '../src/util/write-file.ts'
import { connectedHosts, signedRun } from '../test/unit/results/record/signed-run.ts'

const option = (value: string) => ({ type: 'string', default: value }) as const
const { values } = parseArgs({
  options: { members: option('32'), rounds: option('1000'), parameters: option('1e6') },
})
const [n, rounds, parameters] = [Number(values.members), Number(values.rounds), Number(values.parameters)]

async function processorMs(work: () => unknown): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

const directory = await mkdtemp(join(tmpdir(), 'medoid-record-'))
const model = join(directory, 'model.safetensors')
const recordOf = (member: number) => join(directory, `record-${member}.json`)
await writeModel(model, modelShape(parameters), new Float32Array(parameters), {})

for (const missed of [0, 0.1, 0.5]) {
  const run = await signedRun(n, { f: Math.floor((n - 1) / 3), training: { steps: rounds } })
  const hosts = await connectedHosts(run.members)
  const members = hosts.map((host) => {
    const journal: Journal = { roster: run.id.roster, scripts: [], members: [] }
    return { host, journal, exchange: new StatementExchange(host, run.id, () => 0) }
  })
  for (const { exchange } of members) await exchange.serve()
  const observeMs = await processorMs(() => {
    for (const { journal } of members) {
      const random = seededRandom(1)
      for (let step = 1; step <= rounds; step++)
        for (const peer of run.peers) {
          noteTraining(journal, peer, step, random.uniform() >= missed)
          noteWeight(journal, peer, step, (2 * random.uniform()) / n)
        }
    }
  })
  const makeMs = await processorMs(async () => {
    for (const { host, journal, exchange } of members) {
      const observed = observationsIn(journal).map((one, i) => ({
        ...one,
        name: `Hospital ${i}`,
        size: 10_000,
      }))
      const statement = run.statement(await (await openWeightFile(model)).digest(), {
        step: rounds,
        members: observed,
      })
      exchange.add(sealEnvelope(statement, host.self, host.sign), host.self)
      await exchange.settle(new AbortController().signal)
    }
    for (const [i, { exchange }] of members.entries())
      await writeFileAtomic(
        recordOf(i),
        JSON.stringify({ ...run.id, envelopes: [...exchange.envelopes.values()] }),
      )
  })
  let signers = 0
  const verifyMs = await processorMs(() =>
    verifyRecord(recordOf(0), model, { json: true, roster: run.id.roster }, (line) => {
      signers = JSON.parse(line).models[0].vouching
    }),
  )
  const { size: bytes } = await stat(recordOf(0))
  const [observe, make, verify] = [observeMs / n, makeMs / n, verifyMs].map(Math.round)
  console.log(JSON.stringify({ missed, signers, bytes, observeMs: observe, makeMs: make, verifyMs: verify }))
  await Promise.all(hosts.map((host) => host.close()))
}
await rm(directory, { recursive: true })
