/**
 * The experiment of the Krum paper (Blanchard, El Mhamdi, Guerraoui, Stainer, "Machine Learning with Adversaries: Byzantine
 * Tolerant Gradient Descent", NIPS 2017): with no attackers, and with a third of the members attacking.
 * docs/reference/RESEARCH.md says what to expect.
 *
 *     npx node examples/krum-paper.ts [directory for results]
 */
import { defineScenario, runScenario } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'Krum',
  about: 'Claim: Krum learns while a third of the members attack, and Multi-Krum learns faster.',
  n: 15,
  f: 5,
  // Gaussian noise of standard deviation 200, and the opposite of the honest mean, scaled to a large length.
  attack: ['none', 'random', 'omniscient'],
  model: 'mlp:hidden=16',
  training: { steps: 60, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.2 } },
  evaluation: { everySteps: 5, members: 1 },
  agreement: { profile: 'single' },
  outsideProof: true,
  arms: [
    // Averaging tolerates no attackers, so it must declare f = 0.
    { label: 'average', f: 0, byzantine: 5, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'Krum', agreement: { rule: 'krum' } },
    { label: 'Multi-Krum', agreement: { rule: 'multikrum' } },
  ],
})

await runScenario(scenario, import.meta.url)
