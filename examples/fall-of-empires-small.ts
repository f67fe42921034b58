/**
 * Xie, Koyejo, Gupta, "Fall of Empires: Breaking Byzantine-tolerant SGD by Inner Product Manipulation", UAI 2019.
 *
 * After a warm-up, the attackers send -tau times the honest mean. The rule's result stays near the honest gradients, but
 * points uphill. This version uses MNIST; fall-of-empires.ts uses CIFAR-10, as the paper does.
 *
 * From the paper: n, f, tau and the batch size. Our choices: the model, the learning rate and the warm-up. The attackers
 * are fixed, whereas the paper draws them anew in each round.
 *
 *     npx node examples/fall-of-empires-small.ts
 *
 * Result: Attackers send -tau times the honest mean. As in the paper, tau = 10 lowers the median from 0.87 to 0.57
 * (0.47) but spares Krum, while tau = 0.5 lowers Krum from 0.83 to 0.14 (0.09).
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'a large tau defeats the median, and a small one defeats Krum',
  minRounds: 60,
  criteria: [
    {
      figure: 'the accuracy that the median loses at tau = 10',
      measure: ({ accuracy }) =>
        accuracy('median (f = 12), none') - accuracy('median (f = 12), ipm:tau=10,from=31'),
      atLeast: 0.2,
    },
    {
      figure: 'the accuracy that Krum loses at tau = 0.5',
      measure: ({ accuracy }) =>
        accuracy('Krum (f = 11), none') - accuracy('Krum (f = 11), ipm:tau=0.5,from=31'),
      atLeast: 0.2,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Fall of Empires on MNIST',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 25,
  attack: ['none', 'ipm:tau=10,from=31', 'ipm:tau=0.5,from=31'],
  model: 'mlp:hidden=16',
  training: { steps: 60, batch: 50, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 3, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  // Each rule faces as many attackers as it claims to tolerate.
  arms: [
    { label: 'median (f = 12)', f: 12, agreement: { rule: 'median' } },
    { label: 'Krum (f = 11)', f: 11, agreement: { rule: 'krum' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/fall-of-empires-small' })
