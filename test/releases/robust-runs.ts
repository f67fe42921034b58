/** The stopped runs of four members with f = 1: what a release records, and how a test starts their members. */
import { join } from 'node:path'
import { Medoid, onLoopback, type ProcessOptions } from '../harness/medoid-process.ts'

export const robustRuns = ['local-steps', 'learn', 'private', 'script', 'handwritten'] as const

export type RobustRun = (typeof robustRuns)[number]

export const robustMembers = ['1', '2', '3', '4'] as const

/** These runs train halving-trainer.ts. They stop within a saved round. */
export const hasScript = (run: RobustRun): boolean => run === 'script' || run === 'handwritten'

export const roundsOf = (run: RobustRun): number => (hasScript(run) ? 16 : 40)

/** Each member has ledgers of its own, as at separate sites. */
export const ledgersOf = (directory: string, run: RobustRun, member: string): string =>
  join(directory, run, `ledgers-${member}`)

interface MemberOptions extends Pick<ProcessOptions, 'cli' | 'nodeOptions'> {
  /** Holds the folders of the runs, table.csv and trainer.ts. */
  readonly cwd: string
  readonly trainerArguments?: string
}

export function startMember(
  run: RobustRun,
  member: string,
  words: readonly string[],
  { trainerArguments = '', ...options }: MemberOptions,
): Medoid {
  const source = hasScript(run)
    ? ['--trainer', `node trainer.ts ${trainerArguments}`.trim()]
    : ['--dataset', 'table.csv']
  const local = [...onLoopback, '--threads', '1', '--no-page', '--no-baseline']
  const env = {
    ...process.env,
    MEDOID_LEDGERS: ledgersOf(options.cwd, run, member),
    ORT_DISABLE_TELEMETRY: '1',
  }
  return new Medoid(['up', ...words, '--data', join(run, member), ...source, ...local], { ...options, env })
}
