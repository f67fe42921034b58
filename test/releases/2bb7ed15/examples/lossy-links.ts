/**
 * AggregaThor over lossy links: 8 of 19 workers lose one chunk in ten on the way to the server, and nobody attacks.
 * f = 8 covers the lossy workers. docs/reference/RESEARCH.md describes the results.
 *
 *     npx node examples/lossy-links.ts [directory for results]
 */
import { defineScenario, runScenario } from 'medoid/lab'

const workers = 19
const lossy = 8

export const scenario = defineScenario({
  name: 'AggregaThor over lossy links',
  about: 'Claim: training converges although parts of the gradients are lost.',
  edition: 3,
  n: workers,
  f: lossy,
  task: { split: 'iid' },
  model: 'mlp:hidden=16',
  training: { steps: 40, batch: 32, batches: 'uniform', learningRate: { rate: 1 } },
  evaluation: { everySteps: 4, members: 1 },
  outsideProof: true,
  agreement: { rule: ['median', 'multikrum'] },
  arms: [
    { label: 'no loss', agreement: { protocol: 'aggregathor' } },
    // The fill policy decides what replaces a lost chunk.
    ...['stale', 'nan', 'drop-vector'].map((fill) => ({
      label: `fill=${fill}`,
      network: { loss: 0.1, lossyMembers: lossy },
      agreement: { protocol: `aggregathor:lossy=yes,fill=${fill}` },
    })),
  ],
})

await runScenario(scenario, import.meta.url)
