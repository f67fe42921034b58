/**
 * Damaskinos, El Mhamdi, Guerraoui, Patra, Taziki, "Asynchronous Byzantine Machine Learning (the case of SGD)", ICML 2018.
 *
 * The server applies gradients as they arrive. It filters out those that change implausibly fast, and dampens stale ones.
 *
 * From the paper: n, f, the attack, the batch size, the dampening, and the filter's latest coefficients. Scaled down:
 * MNIST for CIFAR-100, and 240 updates for 24,000. Our guess: the learning rate.
 *
 *     npx node examples/kardam.ts
 *
 * Result: Three of ten workers send -10 times their gradient. Kardam reaches 0.85 (0.84) with the paper's filter or the
 * default one, and 0.09 if it trusts all workers. Its filters do not always hold: three attackers among ten have ruined
 * a longer run.
 */
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'
import { ownAdversary } from 'medoid/protocol'

/** Sends the attacker's gradient times `factor` at once. A built-in attack would wait for the honest ones, and be stale. */
const scaledBy = (factor: number) =>
  ownAdversary(`gradient times ${factor}`, async ({ intents }) => {
    for await (const { attacker, tag, payload, to, follow } of intents())
      if (tag.kind !== 'value' || to === undefined) await follow()
      else {
        const forged = new Float32Array(payload.buffer).map((x) => factor * x)
        await attacker.publish(tag, new Uint8Array(forged.buffer), { to })
      }
  })

const claim: ScenarioClaim = {
  text: 'asynchronous SGD converges although almost a third of the workers attack',
  minRounds: 240,
  criteria: [
    {
      figure: "Kardam's accuracy under attack",
      measure: ({ accuracy }) => accuracy('Kardam, gradient times -10'),
      atLeast: 0.7,
    },
    {
      figure: 'the accuracy that Kardam loses',
      measure: ({ accuracy }) => accuracy('Kardam, none') - accuracy('Kardam, gradient times -10'),
      atMost: 0.05,
    },
    {
      figure: "Kardam's lead over f = 0",
      measure: ({ accuracy }) =>
        accuracy('Kardam, gradient times -10') - accuracy('trusting all workers (f = 0)'),
      atLeast: 0.2,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Kardam',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  n: 10,
  f: 3,
  byzantine: 3,
  attack: scaledBy(-10),
  model: 'mlp:hidden=16',
  training: { steps: 240, batch: 100, batches: 'uniform', momentum: 0, learningRate: { rate: 0.1 } },
  evaluation: { everySteps: 20, members: 1 },
  outsideProof: true,
  agreement: { protocol: 'kardam:coefficient=latest' },
  arms: [
    { label: 'Kardam', attack: ['none', scaledBy(-10)] },
    { label: 'the default filter', agreement: { protocol: 'kardam' } },
    // With f = 0, the filters take every worker for honest.
    { label: 'trusting all workers (f = 0)', f: 0 },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/kardam' })
