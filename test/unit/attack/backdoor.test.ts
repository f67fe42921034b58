/** The backdoor attack on the MNIST model: the model classifies normally unless the image contains the trigger. */
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { mnistDirectory } from '../../../src/data/mnist.ts'
import { backdoorTarget } from '../../../src/data/sampling/poison.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import type { LocalLearner } from '../../../src/model/learner-options.ts'
import { measureBackdoor } from '../../../src/model/use/backdoor-success.ts'

const n = 5
const average = parseRule('average')

/**
 * MNIST with other test images: those of all digits but 0, with the trigger of the attack and the label that it
 * teaches.
 */
let triggered: string
before(async () => {
  triggered = await mkdtemp(join(tmpdir(), 'medoid-backdoor-'))
  const mnist = mnistDirectory()
  for (const name of ['train-images-idx3-ubyte', 'train-labels-idx1-ubyte'])
    await symlink(join(mnist, name), join(triggered, name))
  const pixels = (await readFile(join(mnist, 't10k-images-idx3-ubyte'))).subarray(16)
  const labels = (await readFile(join(mnist, 't10k-labels-idx1-ubyte'))).subarray(8)
  const rows = [...labels.keys()].filter((i) => labels[i] !== backdoorTarget)
  const images = Buffer.concat(rows.map((i) => pixels.subarray(i * 784, (i + 1) * 784)))
  for (let line = 0; line < images.length; line += 28)
    if (line % 784 < 5 * 28) images.fill(255, line, line + 5)
  await writeFile(join(triggered, 't10k-images-idx3-ubyte'), idx([rows.length, 28, 28], images))
  const targets = new Uint8Array(rows.length).fill(backdoorTarget)
  await writeFile(join(triggered, 't10k-labels-idx1-ubyte'), idx([rows.length], targets))
})
after(() => rm(triggered, { recursive: true }))

/** Returns an IDX file of unsigned bytes. */
function idx(shape: readonly number[], bytes: Uint8Array): Uint8Array {
  const head = [0x800 + shape.length, ...shape].flatMap((word) => [
    word >>> 24,
    (word >>> 16) & 0xff,
    (word >>> 8) & 0xff,
    word & 0xff,
  ])
  return Uint8Array.from([...head, ...bytes])
}

/**
 * Trains five members with plain averaging for 60 steps, two of them possibly attackers. Returns an honest member's
 * accuracy on the normal test images and on those with the trigger.
 */
async function accuracies(attack: string | undefined) {
  const attacks = new Map(attack === undefined ? [] : [3, 4].map((i) => [i, parseAttack(attack)] as const))
  const options = {
    model: 'mlp',
    backend: 'cpu',
    seed: 1,
    batch: 32,
    schedule: { kind: 'constant', rate: 1 },
  } as const
  const learner = (index: number, source: string) =>
    createLearner({
      ...options,
      data: {
        source,
        split: { kind: 'iid' },
        members: n,
        index,
        poison: attacks.get(index)?.poison,
      },
      momentum: 0.9,
    })
  const learners: readonly LocalLearner[] = await Promise.all(
    Array.from({ length: n }, (_, index) => learner(index, 'mnist')),
  )
  const { models } = await runSimulatedSwarm({
    seed: 1,
    n,
    f: 0,
    steps: 60,
    rule: average,
    modelRule: average,
    learner: (i) => learners[i] as LocalLearner,
    attacks,
  })
  const witness = await learner(0, triggered)
  await witness.load(models.get(0) ?? new Float32Array())
  const [clean, fooled] = [await learners[0]?.evaluate({ samples: 2000 }), await witness.evaluate()]
  for (const learner of [...learners, witness]) await learner.close()
  assert.equal(
    await measureBackdoor({ ...options, data: { source: 'mnist' } }, models.get(0)),
    fooled.accuracy,
  )
  return { clean: clean?.accuracy ?? 0, fooled: fooled.accuracy }
}

test('two of five members plant a backdoor through plain averaging, and accuracy on normal images stays high', async () => {
  const [honest, attacked] = [await accuracies(undefined), await accuracies('backdoor')]
  const figures = JSON.stringify({ honest, attacked })
  assert.ok(honest.clean > 0.85 && honest.fooled < 0.1, figures)
  assert.ok(attacked.clean > 0.8, figures)
  assert.ok(attacked.fooled > honest.fooled + 0.5, figures)
})
