/**
 * He, Karimireddy, Jaggi, "Secure Byzantine-Robust Machine Learning", arXiv 2006.04747.
 *
 * Each worker splits its gradient into two secret shares. Two servers run Multi-Krum on the shares, and neither sees a
 * gradient. The table shows the price, in bytes.
 *
 * From the paper: five workers, MNIST, and the Multi-Krum of its Algorithm 2. Its experiment measures only time, with 1.2
 * million parameters. The attack, the batch size and the learning rate are our choices.
 *
 *     npx node examples/two-server.ts
 *
 * Result: One of five workers attacks. Multi-Krum reaches 0.83 (0.80) on secret shares as on plain gradients, and a
 * member sends 3.6 times the bytes. Privacy is not tested.
 */
import { defineScenario, runComparison, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'a robust rule learns as well from secret shares as from plain gradients',
  minRounds: 60,
  criteria: [
    {
      figure: 'the accuracy on secret shares under attack',
      measure: ({ accuracy }) => accuracy('Multi-Krum, two servers, reverse:scale=10'),
      atLeast: 0.7,
    },
    {
      figure: 'the most accuracy that secret shares cost',
      measure: ({ accuracy }) =>
        Math.max(
          accuracy('Multi-Krum, one server, none') - accuracy('Multi-Krum, two servers, none'),
          accuracy('Multi-Krum, one server, reverse:scale=10') -
            accuracy('Multi-Krum, two servers, reverse:scale=10'),
        ),
      atMost: 0.01,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Two-server aggregation',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 5,
  f: 1,
  attack: ['none', 'reverse:scale=10'],
  model: 'mlp:hidden=16',
  training: { steps: 60, batch: 64, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 5, members: 1 },
  outsideProof: true,
  arms: [
    { label: 'average', agreement: { protocol: 'ps-average' } },
    { label: 'Multi-Krum, one server', agreement: { protocol: 'aggregathor', rule: 'multikrum' } },
    { label: 'Multi-Krum, two servers', agreement: { protocol: 'two-server', rule: 'multikrum' } },
  ],
})

await runComparison(scenario, import.meta.url, { out: 'results/two-server' })
