/**
 * Damaskinos, El Mhamdi, Guerraoui, Patra, Taziki, "Asynchronous Byzantine Machine Learning (the case of SGD)", ICML 2018.
 *
 * The server applies gradients as they arrive. It filters out those that change implausibly fast, and dampens stale ones.
 *
 *     npx node examples/kardam.ts
 *
 * examples/README.md compares the result with the paper.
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
      figure: "Kardam's lowest accuracy under attack",
      measure: ({ accuracy }) =>
        Math.min(...[-100, -10, -1].map((factor) => accuracy(`Kardam (f = 2), gradient times ${factor}`))),
      atLeast: 0.7,
    },
    {
      figure: "Kardam's lead over f = 0 at the factor -100",
      measure: ({ accuracy }) =>
        accuracy('Kardam (f = 2), gradient times -100') -
        accuracy('trusting all workers (f = 0), gradient times -100'),
      atLeast: 0.2,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Kardam',
  claim,
  edition: 3,
  n: 7,
  f: 2,
  byzantine: 2,
  // The closer a forged gradient is to an honest norm, the harder it is to filter.
  attack: ['none', scaledBy(-100), scaledBy(-10), scaledBy(-1)],
  model: 'mlp:hidden=16',
  training: { steps: 240, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.1 } },
  evaluation: { everySteps: 20, members: 1 },
  outsideProof: true,
  arms: [
    { label: 'Kardam (f = 2)', agreement: { protocol: 'kardam' } },
    // With f = 0, the filters take every worker for honest.
    { label: 'trusting all workers (f = 0)', f: 0, agreement: { protocol: 'kardam' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/kardam' })
