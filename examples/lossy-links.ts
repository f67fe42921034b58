/**
 * AggregaThor over lossy links: 8 of 19 workers lose one chunk in ten on the way to the server, and nobody attacks.
 * f = 8 covers the lossy workers.
 *
 * The model, the batch size and the learning rate are our guesses, found by trial: with a rate of 1 and momentum,
 * Multi-Krum is unstable. Time is virtual, so the paper's gain in speed over TCP is not tested.
 *
 *     npx node examples/lossy-links.ts
 *
 * Source: Damaskinos et al., "AggregaThor", SysML 2019.
 *
 * Result: Eight of 19 workers lose a tenth of each gradient. Multi-Krum keeps 0.84 (0.84). The median falls from 0.81
 * to 0.80 (0.75).
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const workers = 19
const lossy = 8
const fills = ['stale', 'nan', 'drop-vector']

const claim: ScenarioClaim = {
  text: 'robust rules learn as well when parts of the gradients are lost',
  minRounds: 40,
  criteria: [
    {
      figure: "the median's lowest accuracy with losses",
      measure: ({ accuracy }) => Math.min(...fills.map((fill) => accuracy(`fill=${fill}, median`))),
      atLeast: 0.7,
    },
    {
      figure: 'the most accuracy that the median loses',
      measure: ({ accuracy }) =>
        accuracy('no loss, median') - Math.min(...fills.map((fill) => accuracy(`fill=${fill}, median`))),
      atMost: 0.05,
    },
    {
      figure: 'the most accuracy that Multi-Krum loses',
      measure: ({ accuracy }) =>
        accuracy('no loss, multikrum') -
        Math.min(...fills.map((fill) => accuracy(`fill=${fill}, multikrum`))),
      atMost: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'AggregaThor over lossy links',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: workers,
  f: lossy,
  task: { split: 'iid' },
  model: 'mlp:hidden=16',
  training: { steps: 40, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 4, members: 1 },
  outsideProof: true,
  agreement: { rule: ['median', 'multikrum'] },
  arms: [
    { label: 'no loss', agreement: { protocol: 'aggregathor' } },
    // The fill policy decides what replaces a lost chunk.
    ...fills.map((fill) => ({
      label: `fill=${fill}`,
      network: { loss: 0.1, lossyMembers: lossy },
      agreement: { protocol: `aggregathor:lossy=yes,fill=${fill}` },
    })),
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/lossy-links' })
