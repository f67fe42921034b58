/**
 * Chen, Wang, Charles, Papailiopoulos, "DRACO: Byzantine-resilient Distributed Training via Redundant Gradients", ICML 2018.
 *
 * 2f+1 workers compute each batch, so the server can decode the exact mean gradient. A robust rule only approximates it.
 * The table shows the price, in computed gradients.
 *
 * The attacks are those of the authors' code. The sizes and the learning rate are our guesses.
 *
 *     npx node examples/draco.ts
 *
 * Result: Two of five workers attack. Both codes keep 0.84 (0.82), for five times the gradients. Averaging fails, and
 * the geometric median falls to 0.64.
 */
import { defineScenario, runComparison, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'DRACO reaches the same accuracy under attack as without attackers',
  minRounds: 50,
  criteria: [
    {
      figure: 'the largest change by an attack under the repetition code',
      measure: ({ accuracy }) =>
        Math.max(
          ...['reverse', 'constant'].map((attack) =>
            Math.abs(
              accuracy(`DRACO, repetition code, ${attack}`) - accuracy('DRACO, repetition code, none'),
            ),
          ),
        ),
      atMost: 0.001,
    },
    {
      figure: 'the largest change by an attack under the cyclic code',
      measure: ({ accuracy }) =>
        Math.max(
          ...['reverse', 'constant'].map((attack) =>
            Math.abs(accuracy(`DRACO, cyclic code, ${attack}`) - accuracy('DRACO, cyclic code, none')),
          ),
        ),
      atMost: 0.001,
    },
    {
      figure: "DRACO's lowest accuracy without an attack",
      measure: ({ accuracy }) =>
        Math.min(accuracy('DRACO, repetition code, none'), accuracy('DRACO, cyclic code, none')),
      atLeast: 0.7,
    },
  ],
}

export const scenario = defineScenario({
  name: 'DRACO',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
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

await runComparison(scenario, import.meta.url, { out: 'results/draco' })
