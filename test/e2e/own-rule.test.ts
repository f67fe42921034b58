/** A rule in a user's file, in daemons that run as processes. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { modelShape, readModel } from '../../src/model/files/model-file.ts'
import { MedoidProcess, readReport, startSwarm, temporaryDirectory } from './daemons.ts'

/** Discards all gradients. A swarm that really uses this rule keeps its first model. */
const standStill = 'export const rule = (vectors) => new Float32Array(vectors[0].length)\n'
const takeFirst = 'export const rule = (vectors) => vectors[0]\n'

async function ruleFile(source: string): Promise<string> {
  const file = join(await temporaryDirectory(), 'mine.mjs')
  await writeFile(file, source)
  return file
}

/** Trains two members by the rule in `source`, and returns the founder's final model. */
async function trainBy(source: string, steps: number): Promise<Float32Array> {
  // The joiner's copy has the line endings of Windows.
  const files = [await ruleFile(source), await ruleFile(source.replaceAll('\n', '\r\n'))]
  const settings = ['f=0', `training.steps=${steps}`, 'training.weightDecay=0']
  const flags = files.map((file) => ['--rule', file])
  const { peers, data } = await startSwarm(2, settings, flags)
  for (const peer of peers) await peer.succeeds()
  const { modelPath = '' } = await readReport(data[0] ?? '')
  return (await readModel(modelPath, modelShape('mlp'))).parameters
}

test('members aggregate by the rule in their file', async () => {
  const first = await trainBy(standStill, 1)
  assert.deepEqual(await trainBy(standStill, 3), first)
  assert.notDeepEqual(await trainBy(takeFirst, 3), first)
})

test("a peer without the founder's rule is refused, and leaves its place free", async () => {
  const [rule, other] = [await ruleFile(takeFirst), await ruleFile(standStill)]
  const swarm = await startSwarm(1, ['n=2', 'f=0', 'training.steps=1'], [['--rule', rule]])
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
})

test('a founder that forgets its rule is told so, and founds no other swarm', async () => {
  const directory = await temporaryDirectory()
  const rule = await ruleFile(takeFirst)
  const init = new MedoidProcess(directory, 'init', 'swarm.yaml', '--rule', rule)
  await init.succeeds()
  assert.equal(await init.says(/^next .* --rule (\S+)$/m), rule)
  const founder = new MedoidProcess(directory, 'up', '--swarm', 'swarm.yaml')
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
