/**
 * Yin, Chen, Ramchandran, Bartlett, "Byzantine-Robust Distributed Learning: Towards Optimal Statistical Rates", ICML 2018.
 *
 * The median and the trimmed mean drop the extreme values of each coordinate. As in the paper, attackers replace each
 * label y by 9 - y. Reversed gradients are a stronger attack.
 *
 *     npx node examples/trimmed-mean.ts
 *
 * examples/README.md compares the result with the paper.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'the median and the trimmed mean beat the average under both attacks',
  minRounds: 60,
  criteria: [
    {
      figure: "the two rules' lowest accuracy under attack",
      measure: ({ accuracy }) =>
        Math.min(
          accuracy('median, label-flip'),
          accuracy('trimmed mean, label-flip'),
          accuracy('median, reverse:scale=10'),
          accuracy('trimmed mean, reverse:scale=10'),
        ),
      atLeast: 0.7,
    },
    {
      figure: 'their lead under reversed gradients',
      measure: ({ accuracy }) =>
        Math.min(accuracy('median, reverse:scale=10'), accuracy('trimmed mean, reverse:scale=10')) -
        accuracy('average, reverse:scale=10'),
      atLeast: 0.05,
    },
    {
      figure: 'their lead under flipped labels',
      measure: ({ accuracy }) =>
        Math.min(accuracy('median, label-flip'), accuracy('trimmed mean, label-flip')) -
        accuracy('average, label-flip'),
      atLeast: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Median and trimmed mean',
  claim,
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

await runScenario(scenario, import.meta.url, { out: 'results/trimmed-mean' })
