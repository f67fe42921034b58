/**
 * LEARN on data that differ (El-Mhamdi et al., "Collaborative learning in the jungle", NeurIPS 2021), with and without
 * agreement on gradients.
 *
 *     npx node examples/non-iid.ts
 *
 * Result: The agreement keeps honest models together, but can lower the accuracy.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

/** LEARN's theorem asks for ceil(log2 t) halvings where data differ, and for none where they are alike. */
const forms = [
  { label: 'with gradient agreement', agreement: { halvings: 'log2' } },
  { label: 'without', agreement: { halvings: 0 } },
] as const

/** From about one class per member to nearly identical distributions. */
const splits = [
  { label: 'extreme shards', task: { split: 'shards' } },
  { label: 'Dirichlet 0.1', task: { split: 'dirichlet', alpha: 0.1 } },
  { label: 'Dirichlet 0.5', task: { split: 'dirichlet', alpha: 0.5 } },
  { label: 'Dirichlet 5', task: { split: 'dirichlet', alpha: 5 } },
] as const

const claim: ScenarioClaim = {
  text: 'agreement on gradients keeps honest models together on non-IID data',
  minRounds: 50,
  criteria: [
    {
      figure: 'the largest distance between honest models with that agreement',
      measure: ({ spread }) =>
        Math.max(...splits.map(({ label }) => spread(`${label}, with gradient agreement`))),
      atMost: 0.001,
    },
    {
      figure: 'the largest distance without it',
      measure: ({ spread }) => Math.max(...splits.map(({ label }) => spread(`${label}, without`))),
      atLeast: 0.1,
    },
  ],
}

export const scenario = defineScenario({
  name: 'LEARN on data that differ',
  claim,
  defaults: 'plain',
  n: 10,
  f: 2,
  // Each honest member receives a different vector, so only agreement keeps the models together.
  attack: 'dissensus',
  training: { steps: 50, batch: 32, batches: 'uniform', learningRate: { rate: 1 } },
  evaluation: { everySteps: 10, members: 2 },
  agreement: { profile: 'proven', rule: 'trmean', modelRule: 'trmean' },
  arms: splits.flatMap(({ label, task }) =>
    forms.map((form) => ({ label: `${label}, ${form.label}`, task, agreement: form.agreement })),
  ),
})

await runScenario(scenario, import.meta.url, { out: 'results/non-iid' })
