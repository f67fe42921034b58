/**
 * The experiment of the Krum paper (Blanchard, El Mhamdi, Guerraoui, Stainer, "Machine Learning with Adversaries: Byzantine
 * Tolerant Gradient Descent", NIPS 2017): with no attackers, and with a third of the members attacking.
 * examples/README.md says what to expect.
 *
 *     npx node examples/krum-paper.ts
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'Krum learns while a third of the members attack, and Multi-Krum learns faster',
  minRounds: 60,
  criteria: [
    {
      figure: "Krum's lowest accuracy under attack",
      measure: ({ accuracy }) => Math.min(accuracy('Krum, random'), accuracy('Krum, omniscient')),
      atLeast: 0.7,
    },
    {
      figure: "the average's highest accuracy under attack",
      measure: ({ accuracy }) => Math.max(accuracy('average, random'), accuracy('average, omniscient')),
      atMost: 0.5,
    },
    {
      figure: "Multi-Krum's smallest lead over Krum under attack",
      measure: ({ accuracy }) =>
        Math.min(
          accuracy('Multi-Krum, random') - accuracy('Krum, random'),
          accuracy('Multi-Krum, omniscient') - accuracy('Krum, omniscient'),
        ),
      atLeast: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Krum',
  claim,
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

await runScenario(scenario, import.meta.url, { out: 'results/krum-paper' })
