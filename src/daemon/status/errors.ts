/** The sentences of findings. Each gives its evidence and the next step. Only a proof accuses anybody. */
import type { ClassPair } from '../../data/label-check.ts'
import { findingAdvice } from '../../results/status/finding-advice.ts'
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'
import type { ForgedEvidence } from './forged-models.ts'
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
  FINDING_FORGED_MODEL: { member: string } & ForgedEvidence
  FINDING_REPORTED: { member: string; codes: readonly string[] }
  FINDING_ATTACKER: { member: string; command: string }
}

export type SiteFinding = {
  [Code in keyof Evidence]: Readonly<{ code: Code; remedy?: string } & Evidence[Code]>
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

/** Ends a finding that a site with unusual but correct data can get too. */
const otherCauses = (remedy: string | undefined) => (remedy ? `${remedy} ${orAnAttack}` : orAnAttack)

const rounded = (value: number) => Number(value.toPrecision(2))
const named = (name: string) => `"${printable(name, 64)}"`

export const findingSentences: Sentences<SiteFinding> = {
  /**
   * The labels of two classes look swapped.
   *
   * Their AUC is 3 standard errors below 0.5. With more than ten pairs of classes, the margin must be larger. With over
   * three classes and a weak model (mean AUC 0.5 to 0.9), their AUC must be below 0.05.
   */
  FINDING_EXCHANGED: ({ classes: [a, b], records, auc, remedy }) =>
    `The classes ${named(a)} and ${named(b)} look swapped here, on ${records} samples: the swarm's model ranks them with an AUC of ${auc.toFixed(2)}, and guessing gives 0.5. Compare how the labels are coded with another member. ${otherCauses(remedy)}`,
  /**
   * The labels do not seem to match the inputs.
   *
   * The mean AUC over pairs of classes is below 0.65, and 3 standard errors below the other members' AUC, which is
   * above 0.75.
   */
  FINDING_UNFIT: ({ records, auc, others, remedy }) =>
    `The labels do not seem to fit the inputs here: on ${records} samples, the swarm's model has an AUC of ${auc.toFixed(2)}, and the others report ${others.toFixed(2)}. Check that each label belongs to its sample, and compare coding and preprocessing with another member. ${otherCauses(remedy)}`,
  /**
   * The global model is no better than chance at this site.
   *
   * The mean AUC over pairs of classes is below 0.55, and 3 standard errors below 0.75.
   */
  FINDING_CHANCE: ({ records, auc, remedy }) =>
    `The swarm's model is no better than chance here: its AUC is ${auc.toFixed(2)} on ${records} samples. Ask whether it works for the others. If so, compare how the labels are coded, and check that each belongs to its sample. ${otherCauses(remedy)}`,
  /** All checked pixels or tokens have one class. */
  FINDING_EMPTY_MASKS: () =>
    'The masks look empty here: all checked pixels or tokens have one class. If that is not intended, check how they are read, such as a threshold of 128 on values of 0 and 1.',
  /**
   * A column may have a different unit.
   *
   * Its mean is more than 3 standard deviations from the swarm's, and one of three conditions holds: mean and standard
   * deviation differ by a similar factor of at least 2, the means differ by 10 standard deviations, or the standard
   * deviations differ tenfold.
   */
  FINDING_UNITS: ({ sentence }) => sentence,
  /** The model's scores are over ten times larger or smaller than at other sites. */
  FINDING_SCALE: ({ ratio, remedy }) =>
    `The scores of the swarm's model are ${rounded(ratio)} times as large here as the others report. Compare the units and the scaling of the inputs with another member.${remedy ? ` ${remedy}` : ''}`,
  /**
   * The global model seems worse than an untrained one.
   *
   * This applies if no label check is available. Either the script's AUC is below 1/3, or the loss never fell by a
   * fifth and is now 1.5 times its first value. An accuracy above 0.5 excuses that. With an accuracy below 1/3, 1.1
   * times is enough.
   */
  FINDING_WORSE: ({ metric, value, expected, remedy }) =>
    `The swarm's model has the ${metric} ${Number(value.toPrecision(3))} here, which is worse than the ${Number(expected.toPrecision(3))} without this training. Compare labels and units with another member. If all members see this, lower the learning rate. ${otherCauses(remedy)}`,
  /**
   * A script's updates are far smaller or larger than the others'.
   *
   * One norm was 20 times smaller or larger than a typical one, five updates in a row were unusual, and the size of the
   * data set does not explain this. After five normal rounds, a larger norm is reported only from a factor of 200.
   */
  FINDING_UPDATES: ({ member, ratio, rounds }) =>
    `${member === undefined ? 'This member' : `The member ${member}`} has sent updates of about ${rounded(ratio)} times the median norm or ${ratio < 1 ? 'less' : 'more'}, in ${rounds} rounds in a row. ${findingAdvice.FINDING_UPDATES}`,
  /** A member's updates are [far larger than its number of samples explains](docs/guides/monitoring.md). Under LEARN, they must also point against all others. */
  FINDING_OVERSIZED: ({ member, oversized, steps, isReversed }) =>
    `${member === undefined ? 'This member' : `The member ${member}`} has sent updates over ${oversizedFactor} times as large as ${isReversed ? "the others', and in the opposite direction" : 'its number of samples explains'}, in ${oversized} of the first ${steps} rounds. ${findingAdvice.FINDING_OVERSIZED}`,
  /**
   * The rule mostly ignores another member, which may be a victim of attackers.
   *
   * The thresholds are those of `DAEMON_MOSTLY_IGNORED`.
   */
  FINDING_LEFT_OUT: ({ member, ignored, steps }) =>
    `The member ${member} got little or no weight from the rule in ${ignored} of ${steps} rounds. ${findingAdvice.FINDING_LEFT_OUT}`,
  /** Under LEARN, another member's models are [far from the agreed model](docs/guides/monitoring.md#forged-models). */
  FINDING_FORGED_MODEL: ({ member, factor, firstRound, round }) =>
    `The member ${member} has sent models far from the others', in rounds ${firstRound} and ${round}: the latest lies at least ${rounded(factor)} times as far as a round of training moves a model. ${findingAdvice.FINDING_FORGED_MODEL}`,
  /** Another member has published a finding about itself. */
  FINDING_REPORTED: ({ member, codes }) =>
    `The member ${member} reports that ${codes.map((code) => publishedFindings.get(code)).join(', and that ')}. ${findingAdvice.FINDING_REPORTED}`,
  /** A member has caused the fault `MESH_EQUIVOCATION`. */
  FINDING_ATTACKER: ({ member, command }) =>
    `The member ${member} has provably signed two conflicting versions of one message. ${findingAdvice.FINDING_ATTACKER} ${command}`,
}

export const findingError = createErrorFactory(findingSentences)
