/** The sentences of findings. Each gives its evidence and the next step. Only a proof accuses anybody. */
import type { ClassPair } from '../../data/label-check.ts'
import { findingAdvice } from '../../status/finding-advice.ts'
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'
import { type OversizedEvidence, oversizedFactor } from './oversized-updates.ts'

interface Evidence {
  FINDING_EXCHANGED: ClassPair
  FINDING_UNFIT: { records: number; auc: number; others: number }
  FINDING_CHANCE: { records: number; auc: number }
  FINDING_EMPTY_MASKS: object
  FINDING_UNITS: { sentence: string }
  FINDING_SCALE: { ratio: number }
  FINDING_WORSE: { metric: string; value: number; expected: number }
  FINDING_UPDATES: { member: string | undefined; ratio: number; rounds: number }
  FINDING_OVERSIZED: { member: string | undefined } & OversizedEvidence
  FINDING_LEFT_OUT: { member: string; ignored: number; steps: number }
  FINDING_REPORTED: { member: string; codes: readonly string[] }
  FINDING_ATTACKER: { member: string; command: string }
}

export type SiteFinding = {
  [Code in keyof Evidence]: Readonly<{ code: Code } & Evidence[Code]>
}[keyof Evidence]

/** The findings that a member publishes, as the others word them. Only the code travels. */
export const publishedFindings: ReadonlyMap<string, string> = new Map<keyof Evidence, string>([
  ['FINDING_EXCHANGED', 'the labels of two of its classes look swapped'],
  ['FINDING_UNFIT', 'its labels do not seem to fit its inputs'],
  ['FINDING_CHANCE', "the swarm's model is no better than chance on its samples"],
  ['FINDING_EMPTY_MASKS', 'its masks look empty'],
  ['FINDING_UNITS', 'one of its columns may have another unit'],
  ['FINDING_SCALE', 'its inputs may have other units'],
  ['FINDING_WORSE', "the swarm's model does worse on its samples than an untrained one"],
])

/** An attacker that looks typical can cause these findings at honest members, and get none itself. */
const orAnAttack = 'If the data are right, another member may be attacking the model.'

const rounded = (value: number) => Number(value.toPrecision(2))
const named = (name: string) => `"${printable(name, 64)}"`

export const findingSentences: Sentences<SiteFinding> = {
  FINDING_EXCHANGED: ({ classes: [a, b], records, auc }) =>
    `The classes ${named(a)} and ${named(b)} look swapped here, on ${records} samples: the swarm's model ranks them with an AUC of ${auc.toFixed(2)}, and guessing gives 0.5. Compare how the labels are coded with another member. ${orAnAttack}`,
  FINDING_UNFIT: ({ records, auc, others }) =>
    `The labels do not seem to fit the inputs here: on ${records} samples, the swarm's model has an AUC of ${auc.toFixed(2)}, and the others report ${others.toFixed(2)}. Check that each label belongs to its sample, and compare coding and preprocessing with another member. ${orAnAttack}`,
  FINDING_CHANCE: ({ records, auc }) =>
    `The swarm's model is no better than chance here: its AUC is ${auc.toFixed(2)} on ${records} samples. Ask whether it works for the others. If so, compare how the labels are coded, and check that each belongs to its sample. ${orAnAttack}`,
  FINDING_EMPTY_MASKS: () =>
    'The masks look empty here: all checked pixels or tokens have one class. If that is not intended, check how they are read, such as a threshold of 128 on values of 0 and 1.',
  FINDING_UNITS: ({ sentence }) => sentence,
  FINDING_SCALE: ({ ratio }) =>
    `The scores of the swarm's model are ${rounded(ratio)} times as large here as the others report. Compare the units and the scaling of the inputs with another member.`,
  FINDING_WORSE: ({ metric, value, expected }) =>
    `The swarm's model has the ${metric} ${Number(value.toPrecision(3))} here, which is worse than the ${Number(expected.toPrecision(3))} without this training. Compare labels and units with another member. If all members see this, lower the learning rate. ${orAnAttack}`,
  FINDING_UPDATES: ({ member, ratio, rounds }) =>
    `${member === undefined ? 'This peer' : `The member ${member}`} has sent updates of about ${rounded(ratio)} times the median norm or ${ratio < 1 ? 'less' : 'more'}, in ${rounds} rounds in a row. ${findingAdvice.FINDING_UPDATES}`,
  FINDING_OVERSIZED: ({ member, oversized, steps }) =>
    `${member === undefined ? 'This peer' : `The member ${member}`} has sent updates over ${oversizedFactor} times as large as its number of samples explains, in ${oversized} of the first ${steps} rounds. ${findingAdvice.FINDING_OVERSIZED}`,
  FINDING_LEFT_OUT: ({ member, ignored, steps }) =>
    `The member ${member} got little or no weight from the rule in ${ignored} of ${steps} rounds. ${findingAdvice.FINDING_LEFT_OUT}`,
  FINDING_REPORTED: ({ member, codes }) =>
    `The member ${member} reports that ${codes.map((code) => publishedFindings.get(code)).join(', and that ')}. ${findingAdvice.FINDING_REPORTED}`,
  FINDING_ATTACKER: ({ member, command }) =>
    `The member ${member} has provably signed two conflicting versions of one message. ${findingAdvice.FINDING_ATTACKER} ${command}`,
}

export const findingError = createErrorFactory(findingSentences)
