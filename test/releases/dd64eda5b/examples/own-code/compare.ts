/**
 * The three examples of this folder, beside the default rule and the worst built-in attack on it. The task is that of
 * robust-local-steps.ts.
 *
 *     npx medoid compare examples/own-code/compare.ts --out results
 */
import { defineScenario, initSettings } from 'medoid/lab'
import { ownAttack } from 'medoid/protocol'
import { attack as poisonedFl } from './poisoned-fl.ts'
import { attack as sleeper } from './sleeper.ts'
import { rule } from './trust-by-loss.ts'

export const scenario = defineScenario({
  ...initSettings(),
  name: 'Own attacks and rules',
  seed: [1, 2, 3],
  task: { split: 'dirichlet', alpha: 0.5 },
  evaluation: { everySteps: 0 },
  backend: 'cpu',
  n: 7,
  f: 2,
  attack: [
    ownAttack({ name: 'poisoned-fl', create: poisonedFl, parameters: 'claim=huge' }),
    ownAttack({ name: 'sleeper', create: sleeper, parameters: 'claim=huge' }),
    'drift:claim=huge',
    'none',
  ],
  arms: [{}, { agreement: { rule } }],
})
