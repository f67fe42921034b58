/**
 * The runs behind the picture of accuracy over traffic. In every arm, each of seven members computes
 * 280 gradients on uneven data. Two members attack the robust protocols; nobody attacks the averages.
 *
 *     npx node bench/accuracy-over-traffic.ts results
 */
import { defineScenario, initSettings } from 'medoid/lab'

const inSteps = {
  training: { steps: 280, learningRate: { kind: 'step', rate: 2, factor: 0.3, everySteps: 200 } },
  evaluation: { everySteps: 20 },
} as const

const inRounds = (bits: number) => ({
  ...initSettings(['n=7', 'f=2', `agreement.protocol=local-steps:bits=${bits}`]),
  evaluation: { everySteps: 2 },
})

const attacked = { f: 2, attack: 'ipm:tau=0.5' }

export const scenario = defineScenario({
  name: 'Accuracy over traffic',
  defaults: 'plain',
  n: 7,
  task: { split: 'dirichlet', alpha: 0.5 },
  evaluation: { members: 1, samples: 10_000 },
  backend: 'cpu',
  outsideProof: true,
  arms: [
    { label: 'local steps, 1 bit, attacked', ...inRounds(1), ...attacked },
    { label: 'local steps, 4 bits, attacked', ...inRounds(4), ...attacked },
    { label: 'LEARN, attacked', ...inSteps, ...attacked },
    { label: 'average by all-reduce, no attack', ...inSteps, f: 0, agreement: { protocol: 'allreduce' } },
  ],
})
