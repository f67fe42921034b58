/**
 * The settings of `medoid init` under twelve attacks, on uneven data, beside the plain average of all
 * members without an attack.
 *
 *     npx medoid simulate examples/robust-local-steps.ts --out results/robust-local-steps
 */
import { defineScenario, initSettings } from 'medoid/lab'

const attacks = [
  'none',
  'alie:tau=1.5',
  'opt-alie',
  'ipm:tau=0.1',
  'ipm:tau=0.5',
  'ipm:tau=10',
  'sign-flip',
  'mimic',
  'label-flip',
  'gaussian',
  'equivocate',
  'oppose:target=all,claim=huge',
  'drift:claim=huge',
]

export const scenario = defineScenario({
  ...initSettings(),
  name: 'Robust local steps',
  seed: [1, 2, 3],
  task: { split: 'dirichlet', alpha: 0.5 },
  evaluation: { everySteps: 14, members: 1 },
  backend: 'cpu',
  n: 7,
  arms: [
    { f: 2, attack: attacks },
    { f: 0, attack: 'none', agreement: { rule: 'average', modelRule: 'average' } },
  ],
})
