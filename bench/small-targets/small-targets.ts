/**
 * Measures how quantisation harms a regression's small targets beside large ones, and prints the table below.
 *
 *     npx node bench/small-targets/small-targets.ts
 *
 * The simulator runs train.ts with the settings of `medoid init --script`, and nobody attacks. Each figure is the worst of
 * three seeds.
 *
 * A linear model predicts 100 targets, of which the largest is 1,000 times the smallest. Each target's squared error is
 * divided by its squared size, so 1 means that the model has learned nothing, and the data's noise alone gives 0.01.
 *
 * | run                          | error of all targets | error of the worst target |
 * |------------------------------|----------------------|---------------------------|
 * | LEARN, 1 bit                 | 0.011                | 0.014                     |
 * | LEARN, 8 bits                | 0.011                | 0.017                     |
 * | LEARN, float32               | 0.011                | 0.014                     |
 * | LEARN, 1 bit, scaled targets | 0.011                | 0.014                     |
 * | the default protocol, 4 bits | 0.011                | 0.014                     |
 */
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { table } from '../../scripts/reference/table.ts'
import { simulateSwarm } from '../../src/lab.ts'
import { quoteWord } from '../../src/util/shell-command.ts'

interface Case {
  readonly flags: readonly string[]
  /** train.ts explains these values. */
  readonly config: { readonly span: number; readonly isScaled?: boolean }
}

const learn = ['--learn=mda']

const cases: Readonly<Record<string, Case>> = {
  'LEARN, 1 bit': { flags: learn, config: { span: 1000 } },
  'LEARN, 8 bits': { flags: [...learn, '--set=agreement.gradientBits=8'], config: { span: 1000 } },
  'LEARN, float32': { flags: [...learn, '--set=agreement.gradientBits=32'], config: { span: 1000 } },
  'LEARN, 1 bit, scaled targets': { flags: learn, config: { span: 1000, isScaled: true } },
  'the default protocol, 4 bits': { flags: [], config: { span: 1000 } },
}

const cli = join(import.meta.dirname, '../../src/cli.ts')
const trainer = [process.execPath, join(import.meta.dirname, 'train.ts')].map(quoteWord).join(' ')

async function measure(label: string, { flags, config }: Case, swarmFile: string): Promise<string[]> {
  const init = ['init', swarmFile, '--script', ...flags]
  execFileSync(process.execPath, [cli, ...init])
  const { arms } = await simulateSwarm(swarmFile, { trainer, config, seed: [1, 2, 3] })
  const [loss, worstTarget] = [arms[0]?.loss, arms[0]?.metrics?.worstTarget]
  if (!loss || !worstTarget) throw new Error(`"${label}" did not finish: ${arms[0]?.sentence}`)
  return [label, loss.most.toFixed(3), worstTarget.most.toFixed(3)]
}

// The simulator copies the working directory for each run, and `init` puts a key there.
const directory = await mkdtemp(join(tmpdir(), 'medoid-small-targets-'))
process.chdir(directory)
try {
  const rows: string[][] = []
  for (const [label, one] of Object.entries(cases))
    rows.push(await measure(label, one, `swarm-${rows.length + 1}.yaml`))
  console.log(table(['run', 'error of all targets', 'error of the worst target'], rows))
} finally {
  await rm(directory, { recursive: true })
}
