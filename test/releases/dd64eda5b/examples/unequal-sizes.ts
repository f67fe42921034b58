/**
 * Eight members of very different sizes, each with its own mix of classes. The smallest one may send its update a thousandfold.
 *
 *     npx node examples/unequal-sizes.ts [directory for results]
 */
import { ownRule } from 'medoid'
import { defineScenario, initSettings, runScenario } from 'medoid/lab'
import { ownAttack } from 'medoid/protocol'

const sizes = [17_834, 5200, 3900, 2800, 2100, 1500, 900, 190]
const total = sizes.reduce((sum, size) => sum + size)

/** Federated averaging. Nobody is late here, so the rule gets all vectors, in the order of the members. */
const bySize = ownRule({
  name: 'mean by size',
  sameForAll: 'always',
  aggregate(vectors) {
    const mean = new Float32Array(vectors[0]?.length ?? 0)
    for (const [member, vector] of vectors.entries()) {
      const weight = Number(sizes[member]) / total
      for (let k = 0; k < mean.length; k++) mean[k] = Number(mean[k]) + weight * Number(vector[k])
    }
    return mean
  },
})

const thousandfold = ownAttack('thousandfold', ({ own }) => own.map((x) => 1000 * x))

export const scenario = defineScenario({
  ...initSettings([`n=${sizes.length}`]),
  name: 'Eight hospitals',
  backend: 'cpu',
  byzantine: 1,
  attack: ['none', thousandfold],
  task: { split: 'sizes', sizes, alpha: 0.5 },
  evaluation: { everySteps: 4, members: 1 },
  outsideProof: true,
  arms: [
    { label: 'mean by size', f: 0, agreement: { rule: bySize, modelRule: bySize } },
    { label: 'mean', f: 0, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'robust', f: 1 },
  ],
})

await runScenario(scenario, import.meta.url)
