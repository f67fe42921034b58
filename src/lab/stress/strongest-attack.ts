/** Whether a stress test has tried the strongest known attack, which needs the gradients of the attacker's model. */
import type { MemberReport } from '../rehearsal/report.ts'
import { objectiveOfAttack } from './cases.ts'
import type { StressRun } from './report.ts'

export type StrongestAttack =
  | { readonly tried: true; readonly objectives: readonly ('loss' | 'margin')[] }
  | { readonly tried: false; readonly reason: string }

/** Returns the gradient that the attack has followed in most rounds. Undefined for an attack that needs none. */
export function gradientUsed(
  behaviour: string,
  attacker: Pick<MemberReport, 'attackGradients' | 'warnings'> | undefined,
): StressRun['gradient'] {
  const objective = objectiveOfAttack(behaviour)
  if (objective === undefined || attacker === undefined) return undefined
  const { asked = 0, failed = 0 } = attacker.attackGradients ?? {}
  if (2 * failed >= asked) return 'none'
  return attacker.warnings.some(({ code }) => code === 'MODEL_TRAINER_NO_MARGIN') ? 'loss' : objective
}

/** Only the runs under the swarm's rule count. Under FedAvg, a ruined model may have no finite gradient. */
export function strongestAttack(runs: readonly StressRun[], isPrivate: boolean): StrongestAttack {
  const attacked = runs.filter(({ method, behaviour }) => method === 'medoid' && objectiveOfAttack(behaviour))
  const inTime = attacked.filter(({ isLate }) => !isLate)
  const objectives = (['loss', 'margin'] as const).filter((one) =>
    inTime.some(({ gradient }) => gradient === one),
  )
  if (objectives.length > 0) return { tried: true, objectives }
  return { tried: false, reason: whyNotTried(attacked, isPrivate) }
}

function whyNotTried(attacked: readonly StressRun[], isPrivate: boolean): string {
  if (isPrivate) return 'A member of a private swarm hands over no raw gradient.'
  if (attacked.length === 0) return 'Add margin:claim=huge and ascent:claim=huge to --attack.'
  if (attacked.some(({ gradient }) => gradient === 'none'))
    return 'The script gave no gradient, so the attacks that use gradients steered by its updates. They need the client of this medoid, and a model of TensorFlow.js, or one of PyTorch that is not sharded and calls backward.'
  if (attacked.some(({ isLate }) => isLate))
    return 'Its updates came too late. Let the members wait longer with --set synchrony.roundLimitMs=MILLISECONDS, or with synchrony.deadlineMs in a swarm without commitments.'
  return 'Its runs have failed or diverged before they could report on their gradients.'
}

const ascent = { name: 'ascent', aim: 'raises the loss', needs: 'ascent:claim=huge in --attack' }
const margin = {
  name: 'margin',
  aim: 'pushes samples into a wrong class',
  needs:
    'margin:claim=huge in --attack, and a classifier; a script must use a cross-entropy of PyTorch or TensorFlow.js',
}

/** Returns nothing if the attack was tried with both objectives. */
export function describeStrongestAttack(attack: StrongestAttack): string[] {
  if (!attack.tried)
    return [`The strongest known attack was not tried, so the harm may be far greater. ${attack.reason}`]
  if (attack.objectives.length > 1) return []
  const [tried, missing] = attack.objectives.includes('loss') ? [ascent, margin] : [margin, ascent]
  return [
    `Only one of the two strongest known attacks was tried: ${tried.name}, which ${tried.aim}. The other, ${missing.name}, ${missing.aim}, and may do more harm. It needs ${missing.needs}.`,
  ]
}
