import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { Command } from 'commander'
import { startupLines } from '../../../../src/cli/shared/peer-lines.ts'
import { declareUp } from '../../../../src/cli/swarm/declare.ts'
import { shownCommand } from '../../../../src/cli/swarm/up-watch.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { Screen } from '../../../../src/util/terminal/terminal.ts'

const swarm = {
  id: 'ab12',
  name: 'a swarm',
  ...{ n: 4, f: 1, servers: [], steps: 10, model: 'mlp', protocol: 'learn', profile: 'practical' },
  ...{ rule: 'nnm>trmean', modelRule: 'trmean', combines: [] },
}
const addresses = ['/ip4/127.0.0.1/tcp/4001/p2p/12D3', '/ip4/192.0.2.1/tcp/4001/p2p/12D3']
const standing = 'n = 4, f = 1, u = 0'

test('the printed command for joining can be run as it is, and accepts settings outside the proof if the founder had to', () => {
  const joinLine = (outsideProof: boolean, source?: readonly string[]) =>
    startupLines('.medoid', { peer: '12D3', swarm, addresses, standing, outsideProof }, source).at(-1)
  const line = `join    medoid up --join ${addresses[1]} --swarm-id ab12`
  assert.equal(joinLine(false), line)
  assert.equal(joinLine(true), `${line} --outside-proof`)
  assert.equal(joinLine(false, ['--trainer', 'python train.py']), `${line} --trainer 'python train.py'`)
})

test('up asks for 30 s of grace after a signal, and for ten minutes with a script', async () => {
  await using folder = await makeTemporaryDirectory('medoid-grace-')
  const graceWith = async (...options: string[]) => {
    const program = new Command().exitOverride()
    const graces: number[] = []
    const ignore = () => {}
    declareUp(program, {
      screen: new Screen(process.stdout),
      print: ignore,
      signal: new AbortController().signal,
      setExitCode: ignore,
      setGraceMs: (ms) => graces.push(ms),
      outliveOutput: ignore,
    })
    const words = ['up', '--swarm', join(folder.path, 'missing.yaml'), '--data', folder.path, ...options]
    await assert.rejects(program.parseAsync(words, { from: 'user' }), /SWARM_/)
    return graces[0]
  }
  assert.deepEqual([await graceWith(), await graceWith('--trainer', 'true')], [30_000, 600_000])
})

test("the line to join repeats a script's command only if it has no argument or variable", () => {
  for (const plain of ['node train.ts', '.venv/bin/python train.py', 'uv run src/train.py'])
    assert.equal(shownCommand(plain), plain)
  for (const secret of [
    'python train.py -p MadeUp',
    'HF=MadeUp python train.py',
    'python train.py MadeUp',
    'run -pMadeUp a.py',
  ])
    assert.equal(shownCommand(secret), 'COMMAND')
})
