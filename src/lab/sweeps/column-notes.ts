/** Explains the columns of the tables that `medoid simulate` and `medoid compare` print. */
import { alignColumns } from '../../util/format.ts'

const meanings: Readonly<Record<string, string>> = {
  'over seeds': 'the lowest and the highest result',
  'worst site': 'the worst result of an honest site on its own test data, with any seed',
  'backdoor success': "the share of other classes' samples that a trigger moves to the target class",
  epsilon: 'the most privacy budget that an honest member has spent',
  members: 'those that train, plus any servers',
  standing: 'whether a proof covers these settings',
  gradients: 'how many the honest members computed',
  'bytes per member': 'the payloads that an honest member would upload, before compression',
  'by the busiest': 'the bytes of the member that sent most',
  spread: 'the largest distance between two honest models at the end',
  'left of gradients': 'the share of the distance between honest gradients that an agreement leaves',
  'left of models': 'the share of the distance between honest models that an agreement leaves',
  poisoned: 'the rounds in which attackers trained on poisoned data',
  forged: "how many of the attackers' updates the attack replaced",
  'forged models': "how many of the attackers' models the attack replaced",
  selective: 'the rounds in which attackers sent a vector to only some of its recipients',
  split:
    "the rounds in which an attacker's vector reached the rule of some honest members, and not of others",
  'reached rule': "how many of the attackers' updates came in time for an honest member's rule",
  'honest seen': 'how many honest updates the attackers saw, summed over the rounds',
  unproven: 'exchanges that missed too many vectors for the proof to apply',
}

/** Returns a line for each column of these tables whose title does not explain itself. */
export function columnNotes(headerLines: readonly string[]): string[] {
  const titles = new Set(headerLines.flatMap((line) => line.trim().split(/ {2,}/)))
  const rows = [...titles].flatMap((title) =>
    Object.hasOwn(meanings, title) ? [[`  ${title}:`, `${meanings[title]}`]] : [],
  )
  return alignColumns(rows)
}
