/**
 * Yin, Chen, Ramchandran, Bartlett, "Byzantine-Robust Distributed Learning: Towards Optimal Statistical Rates", ICML 2018.
 *
 * The median and the trimmed mean drop the extreme values of each coordinate. As in the paper, attackers replace each
 * label y by 9 - y. Reversed gradients are a stronger attack.
 *
 *     npx node examples/trimmed-mean.ts results
 *
 * docs/reference/RESEARCH.md compares the result with the paper.
 */
import { defineScenario, runScenario } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'Median and trimmed mean',
  about: 'Claim: coordinate-wise rules keep learning under attacks that harm the average.',
  edition: 3,
  n: 10,
  f: 2,
  attack: ['none', 'label-flip', 'reverse:scale=10'],
  model: 'mlp:hidden=16',
  training: { steps: 60, batch: 64, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 5, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  arms: [
    // Averaging tolerates no attackers, so it must declare f = 0.
    { label: 'average', f: 0, byzantine: 2, agreement: { rule: 'average' } },
    { label: 'median', agreement: { rule: 'median' } },
    { label: 'trimmed mean', agreement: { rule: 'trmean' } },
  ],
})

await runScenario(scenario, import.meta.url)
