/** Tells a member whether its labels were checked, in the log, `medoid up`, `medoid status` and the dashboard. */
import type { LabelCheckState } from '../status/status.ts'
import { maxListedMembers } from './large-swarm.ts'

const texts: Record<LabelCheckState, string> = {
  checked: "checked against the swarm's model",
  'not-run':
    'not checked: that needs an evaluation with class labels and scores, after round 3 or later (docs/guides/monitoring.md)',
  'no-labels':
    'not checked: the evaluation has no class labels and scores. That is normal for a regression, and for some other kinds of script (docs/guides/monitoring.md)',
  'one-class':
    'not checked: all evaluated samples have the same label. If that is not intended, check how the labels are read',
  'few-samples': 'not checked: that needs at least 30 samples, and two classes with at least 5 each',
  inconclusive:
    "not checked: the swarm's model does not separate the classes here clearly enough to confirm or doubt them",
}

export const labelCheckText = (state: LabelCheckState): string => texts[state]

/** The other states need no remark: they are normal for regression, and for a script that cannot return scores. */
const undecidedStates: readonly LabelCheckState[] = ['one-class', 'few-samples', 'inconclusive']

/** Returns a sentence for each reason for which the check saw some of these members' labels, but could not judge them. */
export function uncheckedLabelLines(
  members: readonly { readonly name: string; readonly labelCheck: LabelCheckState | undefined }[],
): string[] {
  return [...Map.groupBy(members, ({ labelCheck }) => labelCheck)].flatMap(([state, group]) => {
    if (state === undefined || !undecidedStates.includes(state)) return []
    const names = group.map(({ name }) => name)
    return `The labels of ${names.length > maxListedMembers ? `${names.length} members` : names.join(', ')} were ${texts[state]}.`
  })
}
