/**
 * Chen, Wang, Charles, Papailiopoulos, "DRACO: Byzantine-resilient Distributed Training via Redundant Gradients", ICML 2018.
 *
 * 2f+1 workers compute each batch, so the server can decode the exact mean gradient. A robust rule only approximates it.
 * The table shows the price, in computed gradients.
 *
 *     npx node examples/draco.ts results
 *
 * docs/reference/RESEARCH.md compares the result with the paper.
 */
import { defineScenario, runComparison } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'DRACO',
  about: 'Claim: under attack, DRACO trains the same model as without attackers.',
  edition: 3,
  n: 5,
  f: 2,
  // The paper's attacks: a reversed gradient, and -100 in every coordinate.
  attack: ['none', 'reverse', 'constant'],
  model: 'mlp:hidden=16',
  training: { steps: 50, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 5, members: 1 },
  outsideProof: true,
  arms: [
    { label: 'average', agreement: { protocol: 'ps-average' } },
    { label: 'geometric median', agreement: { protocol: 'aggregathor', rule: 'geomed' } },
    { label: 'DRACO, repetition code', agreement: { protocol: 'draco:code=repetition' } },
    { label: 'DRACO, cyclic code', agreement: { protocol: 'draco:code=cyclic' } },
  ],
})

await runComparison(scenario, import.meta.url)
