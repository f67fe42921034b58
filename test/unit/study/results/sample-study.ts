/** A made-up study of three sites, as Aachen knows it. Each run has 10 rounds. */

import type { ComparedRun, StudyResults } from '../../../../src/results/dashboard/study/results.ts'
import { countRounds, type Rounds } from '../../../../src/results/record/rounds.ts'
import type { DaemonStatus } from '../../../../src/results/status/status.ts'
import type { StudyRun } from '../../../../src/study/history.ts'
import { compareRun } from '../../../../src/study/results/compare-run.ts'
import type { RunEvidence } from '../../../../src/study/results/run-evidence.ts'
import { parseStudyFile } from '../../../../src/study/study-file.ts'
import { statusOf } from '../../results/dashboard/sample-swarm.ts'

export const aachen = '12D3KooWRm7GvpnnYTsFmiYpvRJh66bmBdHAREnRSkheS3n742U6'
export const bonn = '12D3KooWNoeonJmnXVCtDk9KERYHPafRH1rwrcgptcMJE1NJLg8A'
export const cork = '12D3KooWEwBotQjEYaWKxYQPa1EuTbPuGbgu63dS6aHB1UTtzBq9'
const names = { [aachen]: 'Aachen', [bonn]: 'Bonn', [cork]: 'Cork' }
export const peers = Object.keys(names)

export const study = parseStudyFile(
  JSON.stringify({
    name: 'heart',
    n: 3,
    f: 0,
    model: 2,
    config: { lr: 0.1 },
    agreement: { protocol: 'local-steps' },
    membership: { policy: 'listed', peers: [bonn, cork], names },
    study: {
      founder: aachen,
      runs: 40,
      until: '2099-01-01',
      leaveOneOut: { f: 0 },
      vary: { 'config.lr': { min: -1, max: 1 } },
    },
  }),
)

const allRounds: Rounds = [[1, 10]]

/** A statement of a member that has seen everybody train in the rounds of `watched`, apart from `exceptions`. */
export function testimony(watched = allRounds, exceptions: Record<string, Rounds> = {}) {
  const members = peers.map((peer) => {
    const rounds = exceptions[peer] ?? watched
    return { peer, rounds, trained: countRounds(rounds), ignored: 0, faults: {} }
  })
  return { watched, members, weights: 'same' }
}

/** The sites have 100, 300 and 600 samples, and accuracies of 0.9, 0.7 and 0.5. */
export function evidenceOf(leftOut?: string) {
  const results = [
    { step: 10, samples: 100, accuracy: 0.9, loss: null, metrics: { auc: 0.95 } },
    { step: 10, samples: 300, accuracy: 0.7, loss: null, metrics: { auc: 0.75 } },
    { step: 10, samples: 600, accuracy: 0.5, loss: null, metrics: { auc: 0.55 } },
  ]
  const base = statusOf(0, 10)
  const status: DaemonStatus = {
    ...base,
    peer: aachen,
    phase: 'done',
    swarm: { ...base.swarm, n: 3, f: 0, steps: 10 },
    evaluation: results[0],
    members: peers.map((peer, i) => ({
      peer,
      role: 'peer',
      self: peer === aachen,
      connected: true,
      lastHeardStep: 10,
      missed: 0,
      evaluatesOnly: peer === leftOut,
      published: results[i],
    })),
  }
  const seen = testimony(allRounds, leftOut === undefined ? {} : { [leftOut]: [] })
  return { status, journal: seen, signed: new Map(peers.map((peer) => [peer, seen])) }
}

export const entryOf = (number: number, change: Partial<StudyRun> = {}): StudyRun => ({
  number,
  request: { set: {} },
  state: 'finished',
  sites: {},
  ...change,
})

export const rowOf = (run: StudyRun, evidence?: RunEvidence): ComparedRun =>
  compareRun({ study, isRunning: true, runs: [] }, run, evidence)

export const foldOf = (number: number, leftOut: string, evidence = evidenceOf(leftOut)): ComparedRun =>
  rowOf(entryOf(number, { request: { set: {}, leftOut } }), evidence)

export const resultsOf = (...runs: ComparedRun[]): StudyResults => ({
  id: study.id,
  name: 'heart',
  self: 'Aachen',
  sites: Object.values(names),
  isRunning: true,
  isPrivate: false,
  isPaused: false,
  note: '',
  runs,
})
