/** Real processes under `ulimit -v`, as Grid Engine, PBS and login nodes set it. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { leastAddressSpace } from '../../../src/util/machine/address-space.ts'
import { builtCli, Medoid, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { temporaryDirectory } from './daemons.ts'

const onLinux = { skip: process.platform !== 'linux' && 'only Linux tells the limit' }

/** Runs the bundles. With the sources, each thread would need a further WebAssembly memory, to strip the types. */
function limited(bytes: number | 'unlimited', cwd: string, ...words: string[]): Medoid {
  const line = `ulimit -v ${bytes === 'unlimited' ? bytes : bytes / 1024} && exec "$@"`
  return new Medoid(words, {
    cwd,
    cli: builtCli,
    host: { spawn: (program, args, options) => spawn('sh', ['-c', line, 'sh', program, ...args], options) },
  })
}

test('a built-in model ends with the same bits under the least limit as without one', onLinux, async () => {
  const folder = await temporaryDirectory()
  const settings = setFlags(['n=1', 'f=0', 'training.steps=2', 'evaluation.everySteps=0'])
  await limited('unlimited', folder, 'init', 'swarm.yaml', '--data', 'free', ...settings).succeeds()
  await cp(join(folder, 'free'), join(folder, 'bound'), { recursive: true })
  const up = ['up', '--swarm', 'swarm.yaml', '--backend', 'cpu', '--no-page', '--no-baseline', ...onLoopback]
  await limited('unlimited', folder, ...up, '--data', 'free').succeeds()
  await limited(leastAddressSpace, folder, ...up, '--data', 'bound').succeeds()
  const modelOf = (data: string) => readFile(join(folder, data, 'model.onnx'))
  assert.ok((await modelOf('bound')).equals(await modelOf('free')))
})

test("a study's supervisors and their runs train a script under the least limit", onLinux, async () => {
  const folder = await temporaryDirectory()
  const script = `
import medoid
w = [0.0]
with medoid.join({"w": w}) as swarm:
    while swarm.receive():
        w[0] += 1
        swarm.send(1)
`
  await writeFile(join(folder, 'train.py'), script)
  const medoid = (...words: string[]) => limited(leastAddressSpace, folder, ...words).succeeds()
  await medoid('init', 'study.yaml', '--study', ...setFlags(['n=2', 'f=0', 'training.steps=2']))
  const output = await medoid(
    'study',
    'rehearse',
    'study.yaml',
    '--code',
    '.',
    '--trainer',
    'python3 train.py',
  )
  assert.match(output, /^1 .*finished/m)
})

test(
  'below the least limit, training is refused with the remedy, and other commands work',
  onLinux,
  async () => {
    const folder = await temporaryDirectory()
    await limited(leastAddressSpace / 2, folder, 'init', 'swarm.yaml', '--script').succeeds()
    const refused = limited(leastAddressSpace / 2, folder, 'up', '--swarm', 'swarm.yaml', ...onLoopback)
    assert.equal(await refused.ended(), 1)
    assert.match(refused.errors, /^MACHINE_TOO_LITTLE_ADDRESS_SPACE: .* ulimit -v 8388608 or more.*\n$/)
  },
)
