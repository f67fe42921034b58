/**
 * A server that sends its model with the opposite sign. This ruins training if it is the only server, but does no
 * harm if it is one of several.
 *
 * From the papers of GuanYu and LiuBei: the rules, the numbers of servers, and LiuBei's reversed model. Scaled down: 9
 * workers for 18 and 20, and MNIST for CIFAR-10. Our choices: the batch size, the learning rate, and a deadline for all
 * protocols, so that the false model always arrives in time.
 *
 *     npx node examples/lying-server.ts
 *     npx medoid compare examples/lying-server.ts --out results/lying-server   # also shows each protocol's traffic
 *
 * Source: El-Mhamdi et al., "Genuinely distributed Byzantine machine learning", PODC 2020.
 *
 * Result: One server reverses its model's sign. GuanYu, ByzSGD and LiuBei keep 0.85 (0.82), while a single server ruins
 * training. That run warns with `ATTACK_BLIND`, because the attacker has no honest server's messages to read. LiuBei
 * claims almost no overhead, but a member sends 14 MB, against 5.6 MB with one server and 27 MB under GuanYu.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'

const claim: ScenarioClaim = {
  text: 'replicated servers survive one that sends a false model',
  minRounds: 60,
  criteria: [
    {
      figure: 'the lowest accuracy with replicated servers',
      measure: ({ accuracy }) => Math.min(...['GuanYu', 'ByzSGD', 'LiuBei'].map(accuracy)),
      atLeast: 0.7,
    },
    {
      figure: 'its gap to one honest server',
      measure: ({ accuracy }) =>
        accuracy('one server, none') - Math.min(...['GuanYu', 'ByzSGD', 'LiuBei'].map(accuracy)),
      atMost: 0.05,
    },
    {
      figure: 'the accuracy with one lying server',
      measure: ({ accuracy }) => accuracy('one server, sign-flip'),
      atMost: 0.5,
    },
  ],
}

export const scenario = defineScenario({
  name: 'A server that lies',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 9,
  f: 2,
  byzantine: 0,
  byzantineServers: 1,
  attack: 'sign-flip',
  task: { split: 'iid' },
  model: 'mlp:hidden=16',
  // No momentum, so that all protocols train alike: LiuBei would apply it to steps, the others to gradients.
  training: { steps: 60, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.2 } },
  evaluation: { everySteps: 5, members: 1 },
  outsideProof: true,
  arms: [
    { label: 'one server', attack: ['none', 'sign-flip'], agreement: { protocol: 'ps-average' } },
    { label: 'GuanYu', agreement: { protocol: 'guanyu', rule: 'multikrum' } },
    { label: 'ByzSGD', agreement: { protocol: 'byzsgd', rule: 'mda' } },
    { label: 'LiuBei', agreement: { protocol: 'liubei:contract=meamed', rule: 'mda' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/lying-server' })
