/**
 * Runs examples/unequal-sizes.ts, and prints the table of docs/RESULTS.md. A member's accuracy is that
 * of its own model on the test set, with each class weighted by its share of the member's training samples.
 *
 *     npx node examples/unequal-sizes-by-member.ts
 */

import { readClasses } from '../src/data/samples.ts'
import { partition } from '../src/data/sampling/partition.ts'
import { type Arm, runArm } from '../src/lab.ts'
import { openSamples } from '../src/model/training/open-training.ts'
import { scenario } from './unequal-sizes.ts'

const { train, test } = await openSamples({ source: 'mnist' })
const labels = await readClasses(train)
await Promise.all([train.close(), test.close()])

const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length
const printRow = (cells: readonly unknown[]) => console.log(`| ${cells.join(' | ')} |`)

/** Returns the accuracy on the whole test set, and then that of each member, as means over the seeds. */
async function measure({ settings, seeds }: Arm): Promise<string[]> {
  const { n, task, training } = settings
  const overall: number[] = []
  const byMember = task.sizes.map((): number[] => [])
  for (const seed of seeds) {
    const shares = partition(
      labels,
      { ...task, kind: 'sizes' },
      { seed, members: n, atLeast: training.batch },
    )
    const { outcome, final } = await runArm(
      { ...settings, seed },
      {
        async onTrained(member, learner) {
          const { figures } = await learner.evaluate({})
          const recallOf = (row: number) => Number(figures?.byClass?.[Number(labels[row])]?.recall)
          byMember[member]?.push(mean(Array.from(shares[member] ?? [], recallOf)))
        },
      },
    )
    if (final === null) return [`${outcome} with seed ${seed}`, ...byMember.map(() => '-')]
    overall.push(Number(final.accuracy))
  }
  return [overall, ...byMember].map((values) => (values.length === 0 ? 'attacker' : mean(values).toFixed(3)))
}

const sizes = scenario.arms[0]?.settings.task.sizes ?? []
const head = ['rule and attack', 'all test digits', ...sizes.map((size) => size.toLocaleString('en'))]
printRow(head)
printRow(head.map(() => '---'))
for (const arm of scenario.arms) printRow([arm.label, ...(await measure(arm))])
