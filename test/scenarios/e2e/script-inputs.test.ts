/** What a script gets from its swarm: `config` and common statistics. And what a left-out site cannot give to it. */

import assert from 'node:assert/strict'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openKey } from '../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { silentLog } from '../../../src/util/log.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { scriptFile } from '../../harness/script-file.ts'
import { withPython } from '../../unit/model/trainer/line-trainer.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/** The first column has the mean 2x and the deviation x. The second is constant, and the third has one value. */
const script = `
import os, sys, medoid
x, flags = float(sys.argv[1]), sys.argv[2:]
rows = [[x, 0.1, None], [3 * x, 0.1, None]] * (1 if "tiny" in flags else 5) + [[float("nan"), 0.1, 87.3]]
mean, std = medoid.common_statistics(rows, list("bac" if "swapped" in flags else "abc"))
rate = medoid.config.get("lr", 0.25)
model = {"w": [x if "fitted" in flags else 0.0], "norm.running_mean": [0.0]}
model["shift"] = list(mean)
def evaluate():
    model["norm.running_mean"][0] += x
    if medoid.evaluates_only and x > 100:
        swarm.stop()
    return {"loss": abs(model["w"][0] - x), "samples": 3}
with medoid.join(model, evaluate, facts={"mean": mean}) as swarm:
    while swarm.receive():
        if "crashes" in flags and not os.path.exists("crashed"):
            open("crashed", "w").close()
            raise MemoryError
        with open(os.path.join(os.environ["SEEN"], "seen-" + sys.argv[1]), "a") as file:
            print(medoid.phase, model["shift"][0], [f"{one:.3g}" for one in std], rate, file=file)
        model["w"][0] += rate * ((x - mean[0]) / std[0] - model["w"][0] / 3)
        model["norm.running_mean"][0] += x / 7
        swarm.send(samples=3)
open("saved", "w").close()
`

async function consortium() {
  const directory = await temporaryDirectory()
  // A second run works in a copy of the working directory.
  const traces = await temporaryDirectory()
  const file = (...names: string[]) => join(directory, ...names)
  await writeFile(file('train.py'), script)
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const trainer = (words: string) => `SEEN='${traces}' python3 train.py ${words}`
  return {
    file,
    medoid,
    trainer,
    async key(data: string) {
      await makeStateDirectory(file(data))
      return (await openKey(file(data), silentLog)).peer
    },
    writeSwarm: (...settings: string[]) =>
      writeFile(file('s.yaml'), scriptFile('f=0', 'training.steps=3', ...settings)),
    up: (data: string, words: string, ...flags: string[]) =>
      medoid('up', '--data', data, '--no-page', ...onLoopback, '--trainer', trainer(words), ...flags),
    /** The distinct inputs with which the script of `x` has trained. */
    seen: async (x: number) => [
      ...new Set((await readFile(join(traces, `seen-${x}`), 'utf8')).trim().split('\n')),
    ],
  }
}

test(
  'statistics and config reach a restarted script, a second run, an added member and a later swarm',
  withPython,
  async () => {
    const { file, medoid, key, writeSwarm, up, seen } = await consortium()
    await writeSwarm('n=2', 'config.lr=1.0', 'config.typo=3')
    const founder = up('a', '1 crashes', '--swarm', 's.yaml', '--baseline')
    const invitation = await founder.invitation()
    const swapped = up('b', '3 swapped', ...invitation)
    assert.notEqual(await swapped.ended(), 0)
    assert.match(swapped.errors, /other columns .* here b, a, c/)
    await up('b', '3', ...invitation).succeeds()
    assert.match(await founder.succeeds(), /never read config\.typo\./)
    assert.match(founder.errors, /withholds .* of "c"\..*does not learn from "c"/s)
    // The means 2 and 6 are 2 from their median, and the median of the deviations 1 and 3 is 2.
    const inputs = "4.0 ['2.83', '1e+29', '1e+30'] 1.0"
    assert.deepEqual(await seen(1), [`swarm ${inputs}`, `alone ${inputs}`])
    assert.deepEqual(await seen(3), [`swarm ${inputs}`])
    assert.deepEqual(JSON.parse(await readFile(file('b/medoid-statistics.json'), 'utf8')), {
      columns: ['a', 'b', 'c'],
      mean: [4, Math.fround(0.1), 0],
      std: [Math.fround(Math.sqrt(8)), 1e29, 1e30],
    })
    await medoid('verify', 'b/record.json', '--card', 'card.md').succeeds()
    assert.match(await readFile(file('card.md'), 'utf8'), /typo/)

    // From here on all data are new, so another agreement would have another result.
    const continued = up(
      'a',
      '10',
      '--rounds',
      '5',
      '--add',
      await key('c'),
      '--drop',
      await key('b'),
      '--no-baseline',
    )
    await up('c', '20', ...(await continued.invitation())).succeeds()
    await continued.succeeds()
    await medoid(
      'init',
      'next.yaml',
      '--from',
      'c',
      '--data',
      'd',
      ...setFlags(['membership.policy=open']),
    ).succeeds()
    const later = up('d', '30', '--swarm', 'next.yaml')
    await up('e', '40', ...(await later.invitation())).succeeds()
    await later.succeeds()
    for (const x of [10, 20, 30, 40]) assert.deepEqual(await seen(x), [`swarm ${inputs}`], `${x}`)
  },
)

test(
  "a left-out site's data do not change one bit of the model, also at the founder",
  withPython,
  async () => {
    const { file, key, writeSwarm, up } = await consortium()
    const leftOut = await key('out')
    await key('a')
    await key('b')
    await writeSwarm('n=3', `membership.evaluators=[${leftOut}]`)
    let runs = 0
    /** The first site is the founder. */
    const modelOf = async (sites: Record<string, number>) => {
      const run = `run-${++runs}`
      const members: MedoidProcess[] = []
      for (const [site, x] of Object.entries(sites)) {
        await cp(file(site), file(run, site), { recursive: true })
        members.push(
          up(join(run, site), `${x}`, ...((await members[0]?.invitation()) ?? ['--swarm', 's.yaml'])),
        )
      }
      for (const member of members) await member.succeeds()
      const { tensors, metadata } = await readTensorFile(file(run, 'a/model.safetensors'))
      return { tensors, statistics: metadata.statistics }
    }
    const first = await modelOf({ out: 2.5, a: 1, b: 3 })
    assert.ok(first.tensors.every(({ values }) => values[0] !== 0))
    assert.equal(JSON.parse(first.statistics ?? '').mean[0], 4)
    assert.deepEqual(await modelOf({ out: 900, a: 1, b: 3 }), first)
    assert.match(await readFile(file('run-2/out/medoid.log'), 'utf8'), /its trainer's vote does not count/)
    assert.deepEqual(await modelOf({ a: 1, b: 3, out: -7 }), first)

    await writeSwarm('n=2', `membership.evaluators=[${leftOut}]`)
    const fitted = up('out', '900 fitted', '--swarm', 's.yaml')
    const trainer = up('a', '1 fitted', ...(await fitted.invitation()))
    assert.notEqual(await trainer.ended(), 0)
    assert.match(trainer.errors, /may have seen the samples of a member that only evaluates/)
    fitted.kill('SIGTERM')
    await fitted.ended()
  },
)

test(
  'members with too few samples are refused, and train once they lower their own minimum',
  withPython,
  async () => {
    const { writeSwarm, up, seen } = await consortium()
    await writeSwarm('n=2')
    const founder = up('a', '1 tiny', '--swarm', 's.yaml')
    for (const member of [up('b', '3 tiny', ...(await founder.invitation())), founder]) {
      assert.notEqual(await member.ended(), 0)
      assert.match(member.errors, /DAEMON_UNFIT_SCRIPT.*any column of common_statistics.*public values/)
      assert.doesNotMatch(member.errors, /lower --min-count/)
    }
    const lowered = up('a', '1 tiny', '--swarm', 's.yaml', '--min-count', '2', '--no-baseline')
    await up('b', '3 tiny', ...(await lowered.invitation()), '--no-baseline').succeeds()
    await lowered.succeeds()
    assert.deepEqual(await seen(3), ["swarm 2.0 ['1', '1e+29', '1e+30'] 0.25"])
  },
)

test("doctor trains with the member's own statistics", withPython, async () => {
  const { medoid, trainer, writeSwarm, seen } = await consortium()
  await writeSwarm('n=2', 'config.lr=0.5')
  await medoid('doctor', '--swarm', 's.yaml', ...onLoopback, '--trainer', trainer('5')).succeeds()
  assert.deepEqual(await seen(5), ["doctor 10.0 ['5', '1', '1'] 0.5"])
})
