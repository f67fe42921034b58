/** A made-up study of 71 sites and eight varied settings: two learning rates with three seeds, an evaluation and folds. */
import type { ComparedRun, SiteInRun, StudyResults } from '../../../../src/results/dashboard/study/results.ts'

const names = Array.from({ length: 71 }, (_, i) => `hospital-${i + 1}`)
const rounds = 20

function runOf(number: number, lr: number, seed: number, change: Partial<ComparedRun> = {}): ComparedRun {
  const absent = names.slice(3 * number, 3 * number + (number % 6))
  const sites = names.map((name, i): SiteInRun => {
    const role = name === change.heldOut ? 'held-out' : 'trainer'
    if (absent.includes(name)) return { name, role, trainedRounds: 0 }
    const accuracy = 0.8 + lr / 5 + 0.05 * Math.sin(7 * i) + 0.004 * seed
    const result = { round: rounds, samples: 100, metrics: { accuracy } }
    return { name, role, trainedRounds: role === 'held-out' ? 0 : i % 5 === 4 ? 18 : rounds, result }
  })
  const final = sites.filter(({ role, result }) => role === 'trainer' && result)
  const accuracy = final.reduce((sum, { result }) => sum + (result?.metrics.accuracy ?? 0), 0) / final.length
  const late = sites.filter(({ trainedRounds }) => trainedRounds === 18).map(({ name }) => name)
  return {
    number,
    state: 'finished',
    settings: {
      'config.learning_rate': lr,
      'config.architecture': lr > 0.05 ? 'resnet-50' : 'densenet-121',
      'config.weight_decay': 0.0001,
      'config.augmentation': 'flip-and-rotate',
      'config.hidden': '[256,128]',
      'training.steps': rounds,
      'agreement.serverOptimiser': 'nesterov',
      seed,
    },
    f: 14,
    round: rounds,
    rounds,
    sites,
    trainers: {
      sites: final.map(({ name }) => name),
      round: rounds,
      samples: 100 * final.length,
      metrics: { accuracy },
      meansOfSites: [],
    },
    weights: `${number}`,
    hasEqualWeights: true,
    flags: [{ kind: 'missed rounds', text: `${late.join(', ')} did not take part in every round.` }],
    warnings: [],
    ...change,
  }
}

export const largeStudy: StudyResults = {
  id: '',
  name: 'fets',
  self: 'hospital-1',
  sites: names,
  isPrivate: false,
  isRunning: true,
  isPaused: false,
  note: '',
  runs: [
    ...[0, 1, 2, 3, 4, 5].map((i) => runOf(i + 1, i < 3 ? 0.01 : 0.1, (i % 3) + 1)),
    runOf(7, 0.1, 1, { evaluates: 4, flags: [] }),
    ...[0, 1, 2, 3].map((i) => runOf(i + 8, i < 2 ? 0.01 : 0.1, 1, { heldOut: names[69 + (i % 2)] })),
  ],
}
