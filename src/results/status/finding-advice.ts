/** The advice that follows the evidence in a finding about another member. A rehearsal replaces it for its attackers. */

export const findingAdvice = {
  FINDING_UPDATES:
    "Compare its learning rate, its optimiser steps per round and the units of its inputs with the others'.",
  FINDING_OVERSIZED:
    "An attack can cause this, but so can a mistake or unusual data. Compare its learning rate, its optimiser steps per round, its labels and its units with the others'.",
  FINDING_LEFT_OUT:
    "Ask its operator to compare labels, units and learning rate with the others'. If you distrust the member, vote to replace it. This finding proves no attack: the member may be honest, with data that differ, or the victim of attackers that crowd out its updates.",
  FINDING_FORGED_MODEL:
    "Unusual data cannot cause this, but an attack or a faulty program can. The rule keeps such models out, but may still use that member's updates. Ask its operator, and if you distrust the member, vote to replace it.",
  FINDING_REPORTED:
    'Ask its operator, whose medoid status has the evidence. The member may be honest: an attack by others can cause this too.',
  FINDING_ATTACKER:
    'This command removes it, and needs no other vote unless this member has restarted since:',
} as const

/** What a site can do if the swarm's model serves it badly, although its data are right. */
export const remedyForUnusualData = {
  script:
    "If this site's data just differ from the others', use a personalised model, which medoid trains if the script passes validate to medoid.join. Local tensors can help too, if only one layer has to differ.",
  builtIn:
    "If this site's data just differ from the others', use a personalised model, which --baseline or --personalise trains.",
} as const

/** Findings are stored as text, and those of earlier releases share at most the first words with today's advice. */
const earlierOpening = 'This accuses nobody'
const openings = [
  earlierOpening,
  ...Object.values(findingAdvice).map((advice) => advice.split(/\W/, 3).join(' ')),
]
const adviceToEnd = new RegExp(`\\. (?:${openings.join('|')}).*`, 's')

/** Words a finding about a rehearsal's attacker, which has no operator to ask and need not be removed. */
export const asStaged = (finding: string): string => finding.replace(adviceToEnd, '. Its attack is staged.')
