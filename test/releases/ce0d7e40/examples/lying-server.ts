/**
 * A server that sends its model with the opposite sign. This ruins training if it is the only server, but does no
 * harm if it is one of several.
 * examples/README.md describes the results.
 *
 *     npx node examples/lying-server.ts
 *     npx medoid compare examples/lying-server.ts --out results/lying-server   # also shows each protocol's traffic
 *
 * Source: El-Mhamdi et al., "Genuinely distributed Byzantine machine learning", PODC 2020.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'replicated servers survive one that sends a false model',
  minRounds: 60,
  criteria: [
    {
      figure: 'the lowest accuracy with replicated servers under attack',
      measure: ({ accuracy }) =>
        Math.min(accuracy('guanyu, sign-flip'), accuracy('byzsgd, sign-flip'), accuracy('liubei, sign-flip')),
      atLeast: 0.7,
    },
    {
      figure: 'the accuracy with a single server under attack',
      measure: ({ accuracy }) => accuracy('aggregathor, sign-flip'),
      atMost: 0.5,
    },
  ],
}

export const scenario = defineScenario({
  name: 'A server that lies',
  claim,
  edition: 3,
  n: 9,
  f: 2,
  byzantine: 0,
  byzantineServers: 1,
  attack: ['none', 'sign-flip'],
  task: { split: 'iid' },
  model: 'mlp:hidden=16',
  // No momentum, so that all protocols train alike: LiuBei would apply it to steps, the others to gradients.
  training: { steps: 60, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.2 } },
  evaluation: { everySteps: 5, members: 1 },
  outsideProof: true,
  agreement: {
    rule: 'multikrum',
    protocol: ['aggregathor', 'guanyu', 'byzsgd', 'liubei'],
  },
})

await runScenario(scenario, import.meta.url, { out: 'results/lying-server' })
