/**
 * The experiment of the Krum paper (Blanchard, El Mhamdi, Guerraoui, Stainer, "Machine Learning with Adversaries: Byzantine
 * Tolerant Gradient Descent", NIPS 2017): with no attackers, and with a third of the members attacking.
 *
 * From the paper: 20 workers, both attacks, m = n - f, and the batch size from which Krum should match the average.
 * Scaled down: 120 rounds for 500, and one hidden layer for two. The paper runs the Gaussian attack on spambase, with
 * batches of 3. Our guess: the learning rate.
 *
 *     npx node examples/krum-paper.ts
 *
 * Result: Seven of twenty workers send noise. Averaging falls from 0.89 to 0.13, while Krum keeps 0.84 (0.81), and
 * Multi-Krum 0.89 (0.87).
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'Krum and Multi-Krum under attack are as accurate as the average without attackers',
  minRounds: 120,
  criteria: [
    {
      figure: "Krum's accuracy under noise",
      measure: ({ accuracy }) => accuracy('Krum, random'),
      atLeast: 0.7,
    },
    {
      figure: "the average's accuracy under noise",
      measure: ({ accuracy }) => accuracy('average, random'),
      atMost: 0.5,
    },
    {
      figure: 'the accuracy that Krum loses under noise',
      measure: ({ accuracy }) => accuracy('Krum, none') - accuracy('Krum, random'),
      atMost: 0.05,
    },
    {
      figure: "Multi-Krum's gap to the clean average",
      measure: ({ accuracy }) => accuracy('average, none') - accuracy('Multi-Krum'),
      atMost: 0.05,
    },
    {
      figure: "Krum's gap under omniscient attackers",
      measure: ({ accuracy }) => accuracy('average, none') - accuracy('Krum (f = 8)'),
      atMost: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Krum',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 20,
  f: 7,
  // Gaussian noise of standard deviation 200.
  attack: ['none', 'random'],
  model: 'mlp:hidden=16',
  training: { steps: 120, batch: 20, batches: 'uniform', momentum: 0, learningRate: { rate: 0.2 } },
  evaluation: { everySteps: 20, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  arms: [
    // Averaging tolerates no attackers, so it must declare f = 0.
    { label: 'average', f: 0, byzantine: 7, agreement: { rule: 'average' } },
    { label: 'Krum', agreement: { rule: 'krum' } },
    { label: 'Multi-Krum', attack: 'random', agreement: { rule: 'multikrum:m=n-f' } },
    // The opposite of the honest mean, scaled up. The paper's 45 % of attackers would break its bound n >= 2f+3.
    { label: 'Krum (f = 8)', f: 8, attack: 'omniscient', agreement: { rule: 'krum' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/krum-paper' })
