/**
 * A daemon resolves its settings once and passes the result on. V8's coverage counts the calls in real processes. The
 * tests print the counts.
 */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { resolveUncheckedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { readSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { MedoidProcess, startSwarm, temporaryDirectory, waitForStatus } from './daemons.ts'

const coverageDirectory = await temporaryDirectory()
// Every process that this file starts writes its call counts into this directory when it exits.
process.env.NODE_V8_COVERAGE = coverageDirectory

interface ScriptCoverage {
  readonly url: string
  /** The first range of a function counts its calls. */
  readonly functions: readonly { functionName: string; ranges: readonly { count: number }[] }[]
}

/** Returns how often a process that has ended read a swarm file, resolved a swarm, and parsed a protocol. */
function callCounts({ child }: MedoidProcess) {
  const functions = globSync(join(coverageDirectory, `coverage-${child.pid}-*.json`))
    .flatMap((file): ScriptCoverage[] => JSON.parse(readFileSync(file, 'utf8')).result)
    .filter(({ url }) => !url.includes('/node_modules/'))
    .flatMap(({ functions }) => functions)
  const callsOf = ({ name }: { name: string }) =>
    functions
      .filter(({ functionName }) => functionName === name)
      .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0)
  return {
    reads: callsOf(readSwarmFile),
    resolutions: callsOf(resolveUncheckedSwarm),
    parses: callsOf(parseProtocol),
  }
}

/** One for the file as it is written, and one after each group of choices but the last. */
const maxDrafts = 8

/** Stops `medoid` if it still runs, and checks its counts. Each resolution parses the protocol once, and so does each draft of a file's defaults. */
async function assertCounts(
  t: TestContext,
  who: string,
  medoid: MedoidProcess,
  reads: number,
  resolutions: number,
) {
  medoid.kill('SIGTERM')
  await medoid.ended()
  const counts = callCounts(medoid)
  t.diagnostic(`${who}: ${JSON.stringify(counts)}`)
  assert.deepEqual([counts.reads, counts.resolutions], [reads, resolutions], who)
  const drafts = counts.parses - resolutions
  assert.ok(drafts >= 0 && drafts <= reads * maxDrafts, `${who}: ${drafts} drafts`)
}

const listen = ['--listen', '/ip4/127.0.0.1/tcp/0']

test('a founder and a joiner resolve their swarm once, at the first start and at every restart', async (t) => {
  const swarm = await startSwarm(2, ['f=0', 'training.steps=100000', 'training.batch=8'])
  for (const data of swarm.data) await waitForStatus(data, ({ step }) => step > 0)
  const [founder, joiner] = swarm.peers
  assert.ok(founder && joiner)
  await assertCounts(t, 'founder', founder, 1, 1)
  await assertCounts(t, 'joiner', joiner, 0, 1)

  const resume = () => new MedoidProcess(swarm.directory, 'up', '--data', 'peer-1', ...listen)
  for (const [who, start, reads] of [
    ['restart with --swarm', () => swarm.restart(0), 1],
    ['restart with --join', () => swarm.restart(1), 0],
    ['restart with --data alone', resume, 0],
  ] as const) {
    const daemon = start()
    await daemon.says(/the swarm is complete/)
    await assertCounts(t, who, daemon, reads, 1)
  }

  const check = new MedoidProcess(swarm.directory, 'check', 'swarm.yaml')
  await check.succeeds()
  await assertCounts(t, 'medoid check', check, 1, 1)
})

test("a founder resolves a second time only to add its model file's digest to the settings", async (t) => {
  const directory = await temporaryDirectory()
  const set = ['n=1', 'f=0', 'model=mlp:hidden=8', 'training.steps=100000', 'training.batch=8'].flatMap(
    (text) => ['--set', text],
  )
  await new MedoidProcess(directory, 'init', 'swarm.yaml', ...set).succeeds()
  // A restart also resolves the stored settings, because it announces its return before it has that digest.
  const starts = { 'founder with a model file': 2, 'its restart without --data': 3 }
  for (const [who, resolutions] of Object.entries(starts)) {
    const daemon = new MedoidProcess(directory, 'up', '--swarm', 'swarm.yaml', ...listen)
    await daemon.says(/the swarm is complete/)
    await waitForStatus(join(directory, '.medoid', 'founder'), ({ step }) => step > 0)
    await assertCounts(t, who, daemon, 1, resolutions)
  }
})
