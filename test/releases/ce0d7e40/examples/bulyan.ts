/**
 * El Mhamdi, Guerraoui, Rouault, "The Hidden Vulnerability of Distributed Learning in Byzantium", ICML 2018.
 *
 * In high dimension, honest gradients lie far apart. So a forged gradient can be very wrong in one coordinate, and still
 * be the most central one. Rules that compare only distances accept it. Bulyan also trims each coordinate.
 *
 *     npx node examples/bulyan.ts
 *
 * examples/README.md compares the result with the paper.
 */
import { aggregate } from 'medoid'
import { defineScenario, runScenario, type ScenarioClaim } from 'medoid/lab'
import { ownAttack } from 'medoid/protocol'

const pushes = [1, 1.5, 2, 3, 4, 6, 9]

/** Sends the honest mean, with the push on the bias of the digit 9 that moves the rule's result furthest. */
const poisonedBias = ownAttack('one poisoned coordinate', (view) => {
  const mean = aggregate(view.honest, { rule: 'average', f: 0 })
  const bias = mean.length - 1
  const trials = pushes.map((push) => {
    const forged = mean.with(bias, Number(mean[bias]) - push)
    const result = view.aggregate([...view.honest, ...new Array(view.attackers).fill(forged)])
    return { forged, harm: -Number(result[bias]) }
  })
  return trials.reduce((worst, trial) => (trial.harm > worst.harm ? trial : worst)).forged
})

const claim: ScenarioClaim = {
  text: 'one poisoned coordinate harms rules that compare distances, but not Bulyan',
  minRounds: 120,
  criteria: [
    {
      figure: 'the accuracy that Krum loses',
      measure: ({ accuracy }) => accuracy('Krum, none') - accuracy('Krum, one poisoned coordinate'),
      atLeast: 0.05,
    },
    {
      figure: 'the accuracy that Brute loses',
      measure: ({ accuracy }) =>
        accuracy('Brute (MDA), none') - accuracy('Brute (MDA), one poisoned coordinate'),
      atLeast: 0.05,
    },
    {
      figure: 'the accuracy that Bulyan loses',
      measure: ({ accuracy }) => accuracy('Bulyan, none') - accuracy('Bulyan, one poisoned coordinate'),
      atMost: 0.05,
    },
    {
      figure: "Bulyan's accuracy under attack",
      measure: ({ accuracy }) => accuracy('Bulyan, one poisoned coordinate'),
      atLeast: 0.7,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Bulyan',
  claim,
  edition: 3,
  // Bulyan needs n >= 4f+3.
  n: 11,
  f: 2,
  attack: ['none', poisonedBias],
  model: 'mlp:hidden=16',
  training: { steps: 120, batch: 16, batches: 'uniform', momentum: 0, learningRate: { rate: 0.3 } },
  evaluation: { everySteps: 8, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  arms: [
    { label: 'Krum', agreement: { rule: 'krum' } },
    { label: 'Brute (MDA)', agreement: { rule: 'mda' } },
    { label: 'Bulyan', agreement: { rule: 'bulyan' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/bulyan' })
