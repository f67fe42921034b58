/** Stated facts, the table of results, and a site that only evaluates. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { openKey } from '../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../src/daemon/state/state-directory.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { differingFacts } from '../../../src/model/trainer/stated-facts.ts'
import { silentLog } from '../../../src/util/log.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { withPython } from '../../unit/model/trainer/line-trainer.ts'
import { MedoidProcess, readReport, temporaryDirectory } from './daemons.ts'

/** With "flips", the script fails once, and its next start has another order of classes. */
const script = `
import os, sys, medoid
classes, auroc, samples, *flips = sys.argv[1:]
if flips and os.path.exists("failed") and not os.path.exists("flipped"):
    classes = classes[::-1]
    open("flipped", "w").close()
model = {"w": [0.0]}
evaluate = lambda: {"w": model["w"][0], "auroc": float(auroc), "samples": int(samples)}
with medoid.join(model, evaluate, facts={"classes": list(classes), "unit": "mm" if flips else None}) as swarm:
    while swarm.receive():
        if flips and not os.path.exists("failed"):
            open("failed", "w").close()
            raise MemoryError
        model["w"][0] += int(samples)
        swarm.send(samples=min(10, int(samples)))
`
const trainer = (words: string) => ['--trainer', `python3 train.py ${words}`]

async function sites() {
  const directory = await temporaryDirectory()
  const file = (name: string) => join(directory, name)
  await writeFile(file('train.py'), script)
  await makeStateDirectory(file('Bonn'))
  const { peer } = await openKey(file('Bonn'), silentLog)
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const common = ['--publish-metrics', '--no-page', '--no-baseline', ...onLoopback]
  return {
    ...{ file, medoid, evaluator: setFlags([`membership.evaluators=[${peer}]`]) },
    init: (...words: string[]) =>
      medoid(
        'init',
        's.yaml',
        '--data',
        'Aachen',
        ...setFlags(['n=2', 'f=0', 'training.steps=3']),
        ...words,
      ).succeeds(),
    up: (name: string, ...words: string[]) =>
      medoid('up', '--data', name, '--name', name, '--report', `${name}/report.json`, ...common, ...words),
  }
}

test('a fact survives rounding, but no other order, unit or shape', withPython, () => {
  const program = `
import json, math, struct
from medoid._facts import stated_facts
x = [math.sin(i) for i in range(3000)]
pairs = {
    "float16": (x, [struct.unpack("e", struct.pack("e", one))[0] for one in x]),
    "zero": (0.0, 1e-9),
    "keys": ({"a": 1, "b": 2}, {"b": 2, "a": 1}),
    "flipped": (x, x[::-1]),
    "scaled": (x, [one * 1.01 for one in x]),
    "nested": (x, [x]),
    "small beside large": ([250000.0, 0.0], [250000.0, 1.0]),
    "token": ([30000], [30001]),
}
print(json.dumps([stated_facts({}, {name: two[i] for name, two in pairs.items()}) for i in (0, 1)]))`
  const cwd = join(import.meta.dirname, '../../../python')
  const [one, other] = JSON.parse(`${execFileSync('python3', ['-B', '-c', program], { cwd })}`)
  assert.deepEqual(differingFacts(one, other), ['flipped', 'scaled', 'nested', 'small beside large', 'token'])
})

test(
  "another fact is refused at every start, and an evaluator's script only measures",
  withPython,
  async () => {
    const { file, medoid, evaluator, init, up } = await sites()
    await init('--script', ...evaluator)
    const founder = up('Aachen', '--swarm', 's.yaml', '--best', 'max:auroc', ...trainer('ny 0.5 10 flips'))
    const invitation = (await founder.invitation()).slice(0, 4)
    const wrong = up('Bonn', ...invitation, ...trainer('yn 0.9 30'))
    assert.notEqual(await wrong.ended(), 0)
    const named = /the facts? "classes" \(here \['y', 'n'\]\)/
    assert.match(wrong.errors, named)
    const right = [...invitation, '--evaluate-only', ...trainer('ny 0.9 30')]
    const lacks = /^warning .* the fact "unit" \(here not stated\)/m
    assert.match(await medoid('doctor', '--data', 'Bonn', ...onLoopback, ...right).succeeds(), lacks)
    assert.match(await up('Bonn', ...right).succeeds(), lacks)
    assert.match(await founder.succeeds(), /Bonn \(only evaluates\) +3 +30 +0.9 +30\n +Nothing is pooled/)
    assert.match(founder.errors, named)
    assert.match(founder.errors, /says that it cannot join: .* the fact "classes"/)
    assert.match(founder.errors, /that of .* "unit" \(here .*mm.*, there not stated\)/)
    const { pooled } = await readReport(file('Aachen'))
    assert.deepEqual([pooled?.samples, pooled?.metrics.auroc], [10, 0.5])
    assert.equal(pooled?.evaluators?.metrics.auroc, 0.9)
    assert.doesNotMatch(await readFile(file('Bonn/swarm.json'), 'utf8'), /'mm'/)
    await medoid('verify', 'Aachen/record.json', '--card', 'card.md').succeeds()
    const card = await readFile(file('card.md'), 'utf8')
    assert.match(card, /\| Bonn \(only evaluates\) \| 3 \| 30 \| 30 \| 0.9 \|/)
    assert.match(card, /\| Bonn \| - \| 0 \| 0 \| - \| - \|/)
  },
)

test('cards have findings, also those of earlier rounds', withPython, async () => {
  const { file, medoid, init, up } = await sites()
  await init('--script', ...setFlags(['training.steps=8']))
  const founder = up('Aachen', '--swarm', 's.yaml', ...trainer('ny 0.1 99'))
  const words = [...(await founder.invitation()).slice(0, 4), ...trainer('ny 0.9 0')]
  const unlisted = up('Bonn', ...words, '--evaluate-only')
  await unlisted.ended()
  assert.match(unlisted.errors, /DAEMON_CANNOT_EVALUATE/)
  await Promise.all([up('Bonn', ...words, '--min-count', '1').succeeds(), founder.succeeds()])
  for (const name of ['Aachen', 'Bonn']) {
    await medoid('verify', `${name}/record.json`, '--card', `${name}.md`).succeeds()
    const card = await readFile(file(`${name}.md`), 'utf8')
    assert.match(card, /- Aachen: .* does worse .*\n- Bonn: labels not checked/)
    assert.match(card, /\| Aachen \| 8 \| not private \|\n\| Bonn \| 0 \|/, 'Bonn never trained')
    assert.match(card, /script of Bonn returned the parameters unchanged/)
  }
  assert.match(founder.output, /^labels +not checked: .* no class labels/m)

  const fixed = up('Aachen', '--rounds', '11', ...trainer('ny 0.9 99'))
  const address = (await fixed.invitation()).slice(0, 2)
  await Promise.all([
    fixed.succeeds(),
    up('Bonn', '--rounds', '11', ...address, ...trainer('ny 0.9 30')).succeeds(),
  ])
  await medoid('verify', 'Bonn/record.json', '--card', 'later.md').succeeds()
  assert.match(await readFile(file('later.md'), 'utf8'), /- Aachen: in earlier rounds, .* does worse/)
})

test('an evaluator measures a built-in model on all its rows, which shape not even the encoding', async () => {
  const { file, evaluator, init, up } = await sites()
  const table = (ward: string) =>
    `age,ward,label\n${Array.from({ length: 60 }, (_, i) => `${i % 17}.5,${ward}${i % 3},${i % 2}\n`).join('')}`
  await writeFile(file('rows.csv'), table('north'))
  await writeFile(file('test.csv'), table('south'))
  await init(...evaluator, ...setFlags(['task.data=own', 'data.kind=table', 'model=table:hidden=4']))
  const founder = up('Aachen', '--swarm', 's.yaml', '--dataset', 'rows.csv')
  const joiner = up('Bonn', ...(await founder.invitation()).slice(0, 4), '--dataset', 'test.csv')
  await Promise.all([founder.succeeds(), joiner.succeeds()])
  const { members, record } = await readReport(file('Aachen'))
  const { published, size, influence, missed } = members.find(({ evaluatesOnly }) => evaluatesOnly) ?? {}
  assert.deepEqual(
    [published?.samples, size, influence, missed, record?.signers.length],
    [60, undefined, undefined, 0, 2],
  )
  assert.deepEqual(
    [...new Set((await readFile(file('Aachen/model.safetensors'), 'latin1')).match(/north|south/g))],
    ['north'],
  )
  assert.doesNotMatch(joiner.errors, /trained on/)
})

test('an evaluator needs no arrays to train on', async () => {
  const { file, evaluator, init, up } = await sites()
  for (const part of ['train', 'test']) {
    await mkdir(file(part))
    for (const [name, shape] of Object.entries({ x: [60, 2], y: [60] })) {
      const values = Int32Array.from({ length: 60 * shape.length }, (_, i) => (name === 'x' ? i : i % 2))
      await writeFile(file(`${part}/${name}_${part}.npy`), [encodeNpyHeader('<i4', shape), values])
    }
  }
  await init(...evaluator, ...setFlags(['task.data=own', 'data.kind=arrays', 'model=table:hidden=4']))
  const founder = up('Aachen', '--swarm', 's.yaml', '--dataset', 'train')
  const joiner = up('Bonn', ...(await founder.invitation()).slice(0, 4), '--dataset', 'test')
  assert.match(await joiner.succeeds(), /on 60 test samples/)
  await founder.succeeds()
})
