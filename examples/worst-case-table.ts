/**
 * Classic rules under LEARN: twenty members, six of which attack, each with data of its own; every rule under every attack.
 *
 *     npx node examples/worst-case-table.ts [directory for results]
 *
 * Result: The worst attack ruins MDA, and badly harms the median and the trimmed mean. `nnm>trmean` does best.
 */
import { defineScenario, runScenario } from 'medoid/lab'

const attacks = ['alie', 'ipm:tau=0.1', 'ipm:tau=10', 'sign-flip', 'mimic', 'label-flip', 'opt-alie']

export const scenario = defineScenario({
  name: 'Worst case over seven attacks',
  defaults: 'plain',
  n: 20,
  f: 6,
  task: { split: 'dirichlet', alpha: 0.5 },
  training: {
    steps: 120,
    batches: 'uniform',
    // With momentum 0.9 the accuracy fluctuates at the end, so the last third uses a lower rate.
    learningRate: { kind: 'step', rate: 2, factor: 0.3, everySteps: 84 },
  },
  evaluation: { everySteps: 20, members: 1 },
  // No contraction is proven for the median, or for MDA with so few members.
  outsideProof: true,
  arms: [
    { label: 'average', f: 0, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'median', attack: attacks, agreement: { rule: 'median', modelRule: 'median' } },
    { label: 'MDA', attack: attacks, agreement: { rule: 'mda', modelRule: 'mda' } },
    { label: 'trimmed mean', attack: attacks, agreement: { rule: 'trmean' } },
    { label: 'NNM, trimmed mean', attack: attacks, agreement: { rule: 'nnm>trmean' } },
    { label: 'ARC, NNM, trimmed mean', attack: attacks, agreement: { rule: 'arc>nnm>trmean' } },
  ],
})

await runScenario(scenario, import.meta.url)
