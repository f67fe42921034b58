/** `runDaemon` has the checks of `medoid up`, and hands its warnings to the program. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeOptions } from '../../../src/daemon/state/stored-options.ts'
import { type DaemonOptions, type DaemonWarning, readSwarmFile, runDaemon } from '../../../src/index.ts'
import { initScriptFile, temporaryDirectory } from './daemons.ts'

const listen = ['/ip4/127.0.0.1/tcp/0']

async function scriptSwarm(...set: string[]) {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), 'f=0', 'training.steps=2', ...set)
  const origin = { kind: 'found', swarm: await readSwarmFile(join(directory, 'swarm.yaml')) } as const
  return { directory, options: { data: join(directory, 'state'), origin, listen } }
}

/** Returns why `options` are refused, or "accepted". The aborted signal keeps the peer from starting. */
const answerTo = (options: DaemonOptions): Promise<string> =>
  runDaemon({ ...options, signal: AbortSignal.abort() }).then(
    () => assert.fail('the peer has run'),
    ({ name, message }) => (name === 'AbortError' ? 'accepted' : message),
  )

test("a script's swarm file without trainer is refused", async () => {
  const { options } = await scriptSwarm('n=1')
  assert.match(await answerTo(options), /trainer is required/)
  assert.match(await answerTo({ ...options, dataset: 'mnist' }), /trainer is required/)
  assert.equal(existsSync(options.data), false)
  assert.equal(await answerTo({ ...options, trainer: 'true' }), 'accepted')
})

test('options that medoid up refuses are refused', async () => {
  const { options } = await scriptSwarm('n=2')
  const announce = ['/ip4/127.0.0.1/tcp/1']
  const cases: [object, RegExp][] = [
    [{ listen: [] }, /^COMMAND_CONFLICT: An empty listen and founding/],
    [{ listen: [], announce, origin: { kind: 'resume' } }, /^COMMAND_CONFLICT: An empty listen and announce/],
    [{ minCount: Number.NaN }, /^COMMAND_BAD_OPTION: minCount is "NaN"/],
    [{ scriptDigest: 'train.ts' }, /^COMMAND_BAD_OPTION: scriptDigest/],
    [{ origin: { kind: 'join', address: '', swarmId: '2e6f' } }, /^COMMAND_BAD_OPTION: origin.swarmId/],
    [{ mincount: 20 }, /^COMMAND_UNKNOWN_OPTION: .*"mincount"/],
  ]
  for (const [changes, expected] of cases)
    assert.match(await answerTo({ ...options, trainer: 'true', ...changes }), expected)
})

test('a folder of samples as the state directory is refused', async () => {
  const data = await temporaryDirectory()
  await writeFile(join(data, 'train.csv'), 'x,y\n1,0\n')
  assert.match(await answerTo({ data, origin: { kind: 'resume' } }), /Name your samples with dataset/)
})

test('a limit that medoid up remembers, and the program leaves out, is refused', async () => {
  const options = { data: await temporaryDirectory(), origin: { kind: 'resume' }, listen } as const
  writeOptions(options.data, undefined, { listen, announce: [], outsideProof: false, minCount: 50 })

  assert.match(await answerTo(options), /^COMMAND_OPTIONS_NOT_RECALLED: .*: minCount\./)
  assert.equal(await answerTo({ ...options, minCount: 50 }), 'accepted')
})

/** It crashes in its first training. After its loop, it saves over the swarm's model. */
const script = `import { existsSync, writeFileSync } from 'node:fs'
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const model = { w: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  if (!existsSync(medoid.stateDirectory + '/crashed')) {
    writeFileSync(medoid.stateDirectory + '/crashed', '')
    throw new Error('no such patient')
  }
  model.w[0] += 1
  await swarm.send({ samples: 100 })
}
const header = Buffer.from(JSON.stringify({ own: { dtype: 'F32', shape: [0], data_offsets: [0, 0] } }))
const length = Buffer.from(BigUint64Array.of(BigInt(header.length)).buffer)
writeFileSync(medoid.stateDirectory + '/model.safetensors', Buffer.concat([length, header]))`

async function crashingPeer(): Promise<DaemonOptions> {
  const { directory, options } = await scriptSwarm('n=1')
  await writeFile(join(directory, 'train.mjs'), script)
  return { ...options, trainer: `'${process.execPath}' '${join(directory, 'train.mjs')}'` }
}

test("onWarning gets a script's failure, and the warnings at the end", async (t) => {
  const warnings: DaemonWarning[] = []
  const onWarning = (warning: DaemonWarning) => warnings.push(warning)
  const report = await runDaemon({ ...(await crashingPeer()), onWarning, signal: t.signal })

  const failure = warnings.find(({ fields }) => fields.restartsInMs !== undefined)
  assert.match(`${failure?.code} ${failure?.message}`, /^MODEL_TRAINER_EXITED .*no such patient/)
  for (const list of [warnings, report.warnings ?? []])
    assert.equal(list.filter(({ code }) => code === 'DAEMON_MODEL_OVERWRITTEN').length, 1)
})

test('an exception of onWarning ends the peer', async (t) => {
  const onWarning = ({ code }: DaemonWarning) => {
    if (code === 'MODEL_TRAINER_EXITED') throw new Error('enough')
  }
  await assert.rejects(runDaemon({ ...(await crashingPeer()), onWarning, signal: t.signal }), /enough/)
})
