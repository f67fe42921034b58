/**
 * He, Karimireddy, Jaggi, "Secure Byzantine-Robust Machine Learning", arXiv 2006.04747.
 *
 * Each worker splits its gradient into two secret shares. Two servers run Multi-Krum on the shares, and neither sees a
 * gradient. The table shows the price, in bytes.
 *
 *     npx node examples/two-server.ts results
 *
 * docs/reference/RESEARCH.md compares the result with the paper.
 */
import { defineScenario, runComparison } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'Two-server aggregation',
  about: 'Claim: a robust rule learns as well from secret shares as from plain gradients.',
  edition: 3,
  n: 7,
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

await runComparison(scenario, import.meta.url)
