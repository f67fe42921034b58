/** Explains the rules and attacks that the demo's first line names. */
import { attackTable } from '../../attack/attack-table.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import { splitName } from '../../util/parameter.ts'

/** The rules that the demo chooses or suggests. The manual explains all others. */
const ruleMeanings: ReadonlyMap<string, string> = new Map([
  ['lenient>clamp', 'discounts updates that oppose the others, and stays within the honest range'],
  ['trmean', 'drops the extreme values of each parameter, and averages the rest (trimmed mean)'],
  ['mda', 'averages the vectors that lie closest together (minimum-diameter averaging, MDA)'],
  [
    'normalise>nnm>mda>clamp',
    "evens out the gradients' norms, blends each with its neighbours, applies MDA, and stays within the honest range",
  ],
  ['median', 'takes the middle value of each parameter'],
  ['average', 'takes the plain mean, so a single attacker can move it anywhere'],
  ['history', 'discounts members whose updates stand out in their sum over many rounds'],
])

/**
 * The demo's own attacks, without the formulas of the attack table. `equivocate` is caught by its own signatures, and
 * `ipm` by its oversized updates. `ipm` still gets weight in some rounds: members commit first, so it reverses the
 * previous round's mean. If successive means are almost orthogonal, the rule clips such an update instead of dropping
 * it.
 */
const attackMeanings: ReadonlyMap<string, string> = new Map([
  ['ipm', "sends the honest members' mean update, reversed and scaled, to undo their training"],
  ['equivocate', 'sends a scaled update to half of the members, and its opposite to the others'],
])

export const learnGlossary: readonly string[] = [
  '  LEARN: there is no server. In each round, the members agree on a gradient, and then on the model.',
  "  Data: each member has a different mix of MNIST's handwritten digits (non-IID), and keeps its images.",
]

export function glossaryLines(rules: readonly string[], attacks: readonly string[]): string[] {
  return [...new Set([...attacks.map(explainAttack), ...rules.map(explainRule)])].map((text) => `  ${text}.`)
}

function explainAttack(attack: string): string {
  if (isScriptPath(attack)) return `Attack ${attack}: runs your own script`
  const { name } = splitName(attack)
  return `Attack ${name}: ${attackMeanings.get(name) ?? attackTable[name]?.about}`
}

function explainRule(rule: string): string {
  return `Rule ${rule}: ${ruleMeanings.get(rule) ?? "combines the members' vectors into one (docs/reference/RULES.md)"}`
}
