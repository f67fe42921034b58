/**
 * Attackers that send half of the members the opposite of what the other half gets: how far do honest models drift
 * apart?
 *
 *     npx node examples/split-brain.ts [directory for results]
 *
 * Result, with two attackers among seven members, a quadratic loss and three seeds: Averaging leaves honest models 0.68
 * apart, and one exchange of trimmed means 0.040. With the exchanges of LEARN's theorem, they meet. Under RB-TM, most
 * forged vectors never reach the rule (`ATTACK_LATE`). The median keeps them close here, but not always
 * (src/agreement/PROOFS.md 12).
 */
import { defineScenario, runScenario } from 'medoid/lab'

export const scenario = defineScenario({
  name: 'Split brain',
  about: 'Two of seven tell half of the others one thing and the other half its opposite.',
  defaults: 'plain',
  n: 7,
  f: 2,
  attack: 'equivocate:scale=2',
  seed: [1, 2, 3],
  task: { data: 'quadratic', dimension: 50, apart: 0.5 },
  training: { steps: 60, momentum: 0, learningRate: { kind: 'inverse', rate: 0.2, decay: 0.05 } },
  evaluation: { everySteps: 2 },
  outsideProof: true,
  arms: [
    { label: 'plain exchange', f: 0, byzantine: 2, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'median', agreement: { rule: 'median', modelRule: 'median' } },
    { label: 'trimmed mean', agreement: { rule: 'trmean' } },
    { label: 'trimmed mean, proven', agreement: { rule: 'trmean', profile: 'proven' } },
    // Reliable broadcast and witnesses: nobody can equivocate.
    { label: 'RB-TM', agreement: { rule: 'trmean' }, synchrony: { policy: 'reliable' } },
  ],
})

await runScenario(scenario, import.meta.url)
