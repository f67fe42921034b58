/**
 * El Mhamdi, Guerraoui, Rouault, "The Hidden Vulnerability of Distributed Learning in Byzantium", ICML 2018.
 *
 * In high dimension, honest gradients lie far apart. So a forged gradient can be very wrong in one coordinate, and still
 * be the most central one. Rules that compare only distances accept it. Bulyan also trims each coordinate.
 *
 * From the paper: MNIST, and n = 2f+3 for the attack on Krum, but n = 4f+3 for the comparison with Bulyan. Scaled down:
 * 11 workers for 57 and 39, 16 hidden units for 100, and batches of 32 for 83. Our choices: the coordinate, and a
 * learning rate between the paper's 0.2 and 1.
 *
 *     npx node examples/bulyan.ts
 *
 * Result: Two of eleven workers poison one coordinate. Bulyan keeps 0.89 (0.89), and Krum falls from 0.85 to 0.77
 * (0.74). With four attackers, so that n = 2f+3, it falls to 0.15 (0.10). The result depends on our learning rate and
 * batch size. With batches of 16, the attack is weak at the rate 0.3, and all rules are unstable at 1.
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
  text: 'one poisoned coordinate harms Krum, but not Bulyan',
  minRounds: 120,
  criteria: [
    {
      figure: 'the accuracy that Krum loses at n = 2f+3',
      measure: ({ accuracy }) =>
        accuracy('Krum (f = 4), none') - accuracy('Krum (f = 4), one poisoned coordinate'),
      atLeast: 0.2,
    },
    {
      figure: 'the accuracy that Krum loses at n = 4f+3',
      measure: ({ accuracy }) => accuracy('Krum, none') - accuracy('Krum, one poisoned coordinate'),
      atLeast: 0.05,
    },
    {
      figure: "Bulyan's gap to the clean average",
      measure: ({ accuracy }) => accuracy('average') - accuracy('Bulyan'),
      atMost: 0.05,
    },
  ],
}

export const scenario = defineScenario({
  name: 'Bulyan',
  claim,
  defaults: 'plain',
  seed: [1, 2, 3],
  // Bulyan needs n >= 4f+3.
  n: 11,
  f: 2,
  attack: ['none', poisonedBias],
  model: 'mlp:hidden=16',
  training: { steps: 120, batch: 32, batches: 'uniform', momentum: 0, learningRate: { rate: 0.5 } },
  evaluation: { everySteps: 8, members: 1 },
  agreement: { protocol: 'aggregathor' },
  outsideProof: true,
  arms: [
    { label: 'Krum', agreement: { rule: 'krum' } },
    { label: 'Krum (f = 4)', f: 4, agreement: { rule: 'krum' } },
    { label: 'Bulyan', attack: poisonedBias, agreement: { rule: 'bulyan' } },
    { label: 'average', f: 0, attack: 'none', agreement: { rule: 'average' } },
  ],
})

await runScenario(scenario, import.meta.url, { out: 'results/bulyan' })
