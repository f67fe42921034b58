/**
 * Fall of Empires (Xie, Koyejo, Gupta, "Fall of Empires: Breaking Byzantine-tolerant SGD by Inner Product Manipulation", UAI
 * 2019): first its two toy examples on single numbers (toy-examples.ts), then its case study on CIFAR-10.
 *
 *     CIFAR=FOLDER npx node examples/fall-of-empires.ts
 *
 * FOLDER has the pictures as train/CLASS/*.jpg and test/CLASS/*.jpg, or the arrays that fall-of-empires.py packs from them.
 * That script also runs the warm-up, which all arms share. fall-of-empires-small.ts needs no download.
 *
 * It uses the paper's n, f, tau and batch size, but its own model size and warm-up. At n = 2f+1, the default rule fails
 * like the median, because its clamp leaves only the median.
 */
import { existsSync } from 'node:fs'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defineScenario, initSettings, runScenario, type ScenarioClaim } from 'medoid/lab'
import { lacks } from './command.ts'
import { showToys } from './toy-examples.ts'

const cifar = process.env.CIFAR ?? 'cifar'
const { rule } = initSettings().agreement
const attacks = (...epsilons: number[]) => ['none', ...epsilons.map((epsilon) => `ipm:tau=${epsilon}`)]
const everyAttack = attacks(10, 1, 0.5, 0.1, 0, -10)
const median = `median = ${rule} (f = 12)`

const claim: ScenarioClaim = {
  text: 'a large tau defeats the median, and a small one defeats Krum',
  minRounds: 40,
  criteria: [
    {
      figure: 'the accuracy that the median loses at tau = 10',
      measure: ({ accuracy }) => accuracy(`${median}, none`) - accuracy(`${median}, ipm:tau=10`),
      atLeast: 0.2,
    },
    {
      figure: 'the accuracy that Krum loses at tau = 1',
      measure: ({ accuracy }) => accuracy('Krum (f = 11), none') - accuracy('Krum (f = 11), ipm:tau=1'),
      atLeast: 0.2,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Fall of Empires',
  claim,
  about: 'After the warm-up, f members send -tau times the honest mean.',
  defaults: 'plain',
  n: 25,
  task: { data: cifar },
  data: { kind: 'images', height: 32, width: 32, channels: 3 },
  model: relative('.', fileURLToPath(new URL('fall-of-empires.onnx', import.meta.url))),
  backend: 'cpu',
  // As with a server: all members receive the same gradients, and models are not exchanged.
  agreement: { profile: 'single' },
  outsideProof: true,
  training: { steps: 40, batch: 50, batches: 'uniform', momentum: 0, learningRate: { rate: 0.05 } },
  evaluation: { everySteps: 2, samples: 1000, members: 1 },
  arms: [
    { label: 'mean', f: 0, agreement: { rule: 'average' } },
    // The most attackers that the swarm of `medoid init` tolerates: n >= 3f+1.
    { label: `${rule} (f = 8)`, f: 8, agreement: { rule }, attack: everyAttack },
    { label: `${rule} (f = 11)`, f: 11, agreement: { rule }, attack: everyAttack },
    { label: 'Krum (f = 11)', f: 11, agreement: { rule: 'krum' }, attack: attacks(10, 1, 0.5, 0.1) },
    // With n = 2f+1, the clamp leaves only the median.
    {
      label: median,
      f: 12,
      agreement: { rule: 'median' },
      attack: attacks(10, 0.1, 0, -10),
    },
  ],
})

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  showToys()
  if (!existsSync(cifar))
    lacks(
      `CIFAR-10 is not in "${cifar}". Set CIFAR to a folder with its images as train/CLASS/*.jpg and test/CLASS/*.jpg.\n` +
        'Or try the attack on MNIST, without a download: npx node examples/fall-of-empires-small.ts',
    )
}
await runScenario(scenario, import.meta.url, { out: 'results/fall-of-empires' })
