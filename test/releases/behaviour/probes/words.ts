/** Parts of commands, and readers of their output, that several probes use. */
import { setFlags } from '../../../harness/medoid-process.ts'
import { type Fact, shapeOf } from '../facts.ts'
import { jsonLines } from '../site.ts'

/** Options of `init` for a swarm in which no deadline passes. */
export const swarmOf = (n: number, steps: number, ...more: string[]) =>
  setFlags([
    `n=${n}`,
    'f=0',
    `training.steps=${steps}`,
    'synchrony.deadlineMs=600000',
    'evaluation.everySteps=1',
    ...more,
  ]).join(' ')

export const trainer = (script: string) => `--trainer "./python ${script}"`

export const everyLine = (output: string) => shapeOf(jsonLines(output))
export const lastLine = (output: string) => shapeOf(jsonLines(output).at(-1))

/** Warnings of `doctor` depend on the machine, so the verdicts of single checks are left out. */
export function checks(output: string): Fact {
  const { ready, checks } = JSON.parse(output)
  const names = new Set<string>(checks.map(({ check }: { check: string }) => check))
  return { ready, names: [...names], first: shapeOf(checks[0]) }
}
