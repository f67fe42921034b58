/**
 * Prints the accuracy of private swarms on MNIST under attack. README.md has the table.
 *
 *     npx node bench/privacy/mnist.ts [--records N]... [--epsilon E|none]... [--column NAME]... [--seed N]...
 *       [--keep FILE]
 */
import { parseArgs } from 'node:util'
import { accuracyOf } from './digits.ts'
import { Cells, printRow } from './runs.ts'

const { values } = parseArgs({
  options: {
    records: { type: 'string', multiple: true, default: ['8570', '2000'] },
    epsilon: { type: 'string', multiple: true, default: ['none', '8', '3', '1'] },
    seed: { type: 'string', multiple: true, default: ['11', '12', '13'] },
    column: { type: 'string', multiple: true },
    keep: { type: 'string' },
  },
})

const attacks = ['none', 'alie', 'ipm:tau=0.5', 'sign-flip', 'label-flip', 'in-noise', 'in-noise:z=0.5']
const baselines = ['average', 'alone']
const columns = [...attacks, ...baselines]
const few = ['none', 'ipm:tau=0.5', 'in-noise']

const rows: readonly [records: number, epsilon: number | undefined, rule: string, measured: string[]][] = [
  [8570, undefined, 'default', [...few, 'alone']],
  [8570, 8, 'default', columns],
  [8570, 3, 'default', columns],
  [8570, 1, 'default', columns],
  [8570, 3, 'arc>caf', attacks.slice(0, -1)],
  [2000, undefined, 'default', [...few, 'alone']],
  [2000, 8, 'default', [...few, 'in-noise:z=0.5']],
  [2000, 3, 'default', columns],
  [2000, 1, 'default', [...few, 'in-noise:z=0.5']],
  [2000, 3, 'arc>caf', attacks.slice(0, -1)],
]

const cells = new Cells(values.keep, values.seed)
printRow(['records a member', 'epsilon', 'rule', ...columns])
for (const [records, epsilon, rule, measured] of rows) {
  if (!values.records.includes(`${records}`) || !values.epsilon.includes(`${epsilon ?? 'none'}`)) continue
  const row = [records, epsilon ?? 'no privacy', rule]
  for (const column of columns) {
    const other = rule === 'default' ? undefined : rule
    const run = baselines.includes(column) ? { rule: column } : { rule: other, attack: column }
    const measure = (seed: number) => accuracyOf(records, epsilon, { ...run, seed })
    row.push(
      measured.includes(column) && (values.column?.includes(column) ?? true)
        ? await cells.mean(`${records}, ${epsilon}, ${rule}, ${column}`, measure)
        : '',
    )
  }
  printRow(row)
}
