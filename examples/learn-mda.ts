/**
 * El-Mhamdi et al., "Collaborative Learning in the Jungle", NeurIPS 2021: LEARN with minimum-diameter averaging (MDA).
 *
 * There is no server and no deadline. Each peer continues with the first n - f vectors that it receives, and repeated
 * exchanges bring the honest peers together. spread.svg shows how close they stay.
 *
 * The exchanges are those of the authors' code, and the other settings are our guesses. learn-daemons.ts has the
 * exchanges and the growing batch that the theorem requires.
 *
 *     npx node examples/learn-mda.ts
 *
 * Result: One of seven peers attacks, and data are non-IID. LEARN reaches 0.82 without an attack, and 0.79 (0.77) under
 * IPM or ALIE. Averaging falls to 0.11 under IPM.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'peers with non-IID data agree on a good model, despite an attacker and an asynchronous network',
  minRounds: 40,
  criteria: [
    {
      figure: "LEARN's lowest accuracy under attack",
      measure: ({ accuracy }) => Math.min(accuracy('LEARN with MDA, ipm'), accuracy('LEARN with MDA, alie')),
      atLeast: 0.7,
    },
    {
      figure: "LEARN's lead over the average under IPM",
      measure: ({ accuracy }) => accuracy('LEARN with MDA, ipm') - accuracy('average, ipm'),
      atLeast: 0.2,
    },
    {
      figure: 'the largest distance between honest models under attack',
      measure: ({ spread }) => Math.max(spread('LEARN with MDA, ipm'), spread('LEARN with MDA, alie')),
      atMost: 0.001,
    },
  ],
}

export const scenario = defineScenario({
  name: 'LEARN with MDA',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  // Without deadlines, MDA needs n >= 6f+1.
  n: 7,
  f: 1,
  attack: ['none', 'ipm', 'alie'],
  task: { split: 'dirichlet', alpha: 0.5 },
  model: 'mlp:hidden=16',
  training: { steps: 40, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 4, members: 1 },
  // The simulator delivers forged vectors first, so that they are among the n - f.
  synchrony: { policy: 'quorum' },
  arms: [
    // Averaging tolerates no attackers, so it must declare f = 0.
    { label: 'average', f: 0, byzantine: 1, agreement: { rule: 'average', modelRule: 'average' } },
    // The profile of the authors' code: 1 + ceil(log2 t) exchanges of gradients in round t, and one of models.
    { label: 'LEARN with MDA', agreement: { profile: 'garfield', rule: 'mda', modelRule: 'mda' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/learn-mda' })
