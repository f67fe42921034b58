/**
 * Yin, Chen, Ramchandran, Bartlett, "Byzantine-Robust Distributed Learning: Towards Optimal Statistical Rates", ICML 2018.
 *
 * The median and the trimmed mean drop the extreme values of each coordinate. As in the paper, attackers replace each
 * label y by 9 - y.
 *
 * From the paper: logistic regression on MNIST. Scaled down: 150 rounds of mini-batches for 2,000 of full gradients, and
 * one attacker among ten, as for the paper's CNN, instead of two among forty. Our guesses, found by trial: the learning
 * rate, and the large initial weights of trimmed-mean.py. From small weights, flipped labels hardly harm the average.
 *
 *     npx node examples/trimmed-mean.ts
 *
 * Result: One of ten workers flips its labels. Logistic regression falls from 0.86 to 0.75 (0.72) under averaging,
 * while both rules reach 0.82 (0.81). Their lead in the worst seed is only 0.04. The effect needs large initial
 * weights, which are our guess.
 */
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'the median and the trimmed mean beat the average under flipped labels',
  minRounds: 150,
  criteria: [
    {
      figure: "the two rules' lowest accuracy under attack",
      measure: ({ accuracy }) => Math.min(accuracy('median'), accuracy('trimmed mean')),
      atLeast: 0.7,
    },
    {
      figure: 'their lead over the average',
      measure: ({ accuracy }) =>
        Math.min(accuracy('median'), accuracy('trimmed mean')) - accuracy('average, label-flip'),
      atLeast: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Median and trimmed mean',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 10,
  f: 1,
  attack: 'label-flip',
  model: relative('.', fileURLToPath(new URL('trimmed-mean.onnx', import.meta.url))),
  training: { steps: 150, batch: 64, batches: 'uniform', momentum: 0, learningRate: { rate: 2 } },
  evaluation: { everySteps: 10, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  arms: [
    // Averaging tolerates no attackers, so it must declare f = 0.
    { label: 'average', f: 0, byzantine: 1, attack: ['none', 'label-flip'], agreement: { rule: 'average' } },
    { label: 'median', agreement: { rule: 'median' } },
    { label: 'trimmed mean', agreement: { rule: 'trmean' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/trimmed-mean' })
