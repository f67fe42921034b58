/**
 * A server that sends its model with the opposite sign. This ruins training if it is the only server, but does no
 * harm if it is one of several.
 * docs/reference/RESEARCH.md describes the results.
 *
 *     npx node examples/lying-server.ts [directory for results]
 *     npx medoid compare examples/lying-server.ts --out results   # also shows each protocol's traffic
 */
import { defineScenario, runScenario } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'A server that lies',
  about: 'Claim: replicated servers survive one that sends a false model.',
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

await runScenario(scenario, import.meta.url)
