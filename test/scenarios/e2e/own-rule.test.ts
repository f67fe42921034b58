/** A rule in a user's file, in daemons that run as processes. */

import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { verifyRecord } from '../../../src/cli/verify/verify.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'
import { MedoidProcess, readReport, startSwarm, temporaryDirectory } from './daemons.ts'

/** Discards all gradients. A swarm that really uses this rule keeps its first model. */
const standStill = 'export const rule = (vectors) => new Float32Array(vectors[0].length)\n'
const takeFirst = 'export const rule = (vectors) => vectors[0]\n'
const settings = ['n=2', 'f=0', 'training.steps=2']

async function ruleFile(source: string): Promise<string> {
  const file = join(await temporaryDirectory(), 'mine.mjs')
  await writeFile(file, source)
  return file
}

/** Guessing gets 0.1 right. */
const accuracyIn = async (data = '') => (await readReport(data)).evaluation?.accuracy ?? Number.NaN

test('members aggregate by the rule in their file', async () => {
  // The joiner's copy has the line endings of Windows.
  const files = [await ruleFile(standStill), await ruleFile(standStill.replaceAll('\n', '\r\n'))]
  const { peers, data } = await startSwarm(
    2,
    settings,
    files.map((file) => ['--rule', file]),
  )
  for (const peer of peers) await peer.succeeds()
  for (const one of data) {
    let line = ''
    await verifyRecord(
      join(one, 'record.json'),
      join(one, 'model.safetensors'),
      { json: true, roster: rosterIn(join(one, 'record.json')) },
      (text) => (line = text),
    )
    const { firstWeights, weights } = JSON.parse(line)
    assert.match(firstWeights, /^[0-9a-f]{64}$/)
    assert.equal(weights, firstWeights)
  }
})

test("a peer without the founder's rule is refused, and leaves its place free", async () => {
  const [rule, other] = [await ruleFile(takeFirst), await ruleFile(standStill)]
  const swarm = await startSwarm(1, settings, [['--rule', rule]])
  const [founder] = swarm.peers
  assert.equal(await founder?.says(/^join .* --rule (\S+)$/m), rule)
  const joinAs = (data: string, ...flags: string[]) =>
    new MedoidProcess(swarm.directory, 'up', ...swarm.join, '--data', data, '--dial-only', ...flags)
  for (const refused of [joinAs('none'), joinAs('other', '--rule', other)]) {
    assert.equal(await refused.ended(), 1)
    assert.match(refused.errors, /^DAEMON_WRONG_RULE: .* pass it with --rule FILE\.$/m)
  }
  await joinAs('same', '--rule', rule).succeeds()
  await founder?.succeeds()
  assert.ok((await accuracyIn(swarm.data[0])) > 0.4)
})

test('a founder that forgets its rule is told so, and founds no other swarm', async () => {
  const directory = await temporaryDirectory()
  const rule = await ruleFile(takeFirst)
  const init = new MedoidProcess(directory, 'init', 'swarm.yaml', '--rule', rule)
  await init.succeeds()
  assert.equal(await init.says(/^next .* --rule (\S+)$/m), rule)
  const founder = new MedoidProcess(directory, 'up', '--swarm', 'swarm.yaml', ...onLoopback)
  assert.equal(await founder.ended(), 1)
  assert.match(founder.errors, /^DAEMON_WRONG_RULE: /m)
  const doctor = new MedoidProcess(directory, 'doctor', '--swarm', 'swarm.yaml')
  await doctor.ended()
  assert.match(doctor.output, /with --rule FILE/)
})

test('the demo takes a rule from a file', async () => {
  const flags = ['--peers', '2', '--byzantine', '0', '--steps', '1', '--no-page']
  const demo = new MedoidProcess(
    await temporaryDirectory(),
    'demo',
    ...flags,
    '--rule',
    await ruleFile(takeFirst),
  )
  await demo.succeeds()
  assert.match(demo.output, /with mine on gradients/)
})
