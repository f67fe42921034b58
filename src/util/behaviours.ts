/**
 * The behaviours that depend on a swarm's edition. A stricter check or a safer default could break a program that works
 * today, so it applies only from the edition that introduces it. docs/upgrading.md describes each one, and
 * python/medoid/_edition.py repeats those that the Python package implements.
 */

export const editions = [1, 2, 3] as const

export type Edition = (typeof editions)[number]

/** Each behaviour, and the edition that introduces it. */
export const behaviours = {
  pauseInOutage: 2,
  outageRule: 2,
  exactSmallModels: 2,
  errorFeedback: 2,
  preciseRestartCheckpoint: 2,
  exchangesByTrainers: 2,
  gracefulScriptStop: 2,
  abortedScriptLoop: 2,
  strictScriptTensors: 2,
  inheritedLocalTensors: 2,
  localGenerators: 2,
  signedModelFacts: 2,
  wrappedEmbeddings: 2,
  arrayBatchSizes: 2,
  commonStatistics: 2,
  restoredScriptFiles: 2,
  privateBaselineOptIn: 2,
  comparableBaseline: 2,
  rememberedOptions: 2,
  inheritedListenAddresses: 2,
  inheritedAutoTables: 2,
  strictSwarmId: 2,
  strictNextRun: 2,
  trainingFounder: 2,
  trainersVoteToEnd: 2,
  studies: 2,
  simulatedTables: 2,
  defences: 2,
  defaultDefences: 3,
  absentMembers: 3,
  shortAgreement: 3,
  derivedF: 3,
  shortSwarmFile: 3,
  kardamTraining: 3,
  adamRate: 3,
  summarisedMembers: 3,
  finishWithQuorum: 3,
  studyVotes: 3,
  studyEvaluations: 3,
  spreadBetweenSites: 3,
  minimumCount: 3,
  statisticsInTensors: 3,
  labelledFacts: 3,
  checkedVariations: 3,
  frozenTrainer: 3,
  checkedSourceRun: 3,
  continuedFlowerState: 3,
} as const satisfies Readonly<Record<string, Edition>>

export type Behaviour = keyof typeof behaviours

/** Whether a swarm has `behaviour`. Settings without an edition have edition 1. */
export function hasBehaviour(
  { edition = 1 }: { readonly edition?: number | undefined },
  behaviour: Behaviour,
): boolean {
  return edition >= behaviours[behaviour]
}
