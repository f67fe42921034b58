/** Compares each member of a rehearsal with itself alone. */
import { availableParallelism } from 'node:os'
import { reasonOf } from '../../util/coded-error.ts'
import { type BaselineOptions, measureBaseline } from '../verdict/baseline.ts'
import { compareWithBaseline, type MemberVerdict } from '../verdict/verdict.ts'
import type { RehearsalMember } from './members.ts'
import type { FinalStatus } from './report.ts'

export interface VerdictsOptions extends BaselineOptions {
  /** The role of the members that train. */
  readonly trainer: string
  readonly print: (line: string) => void
}

/**
 * Returns the verdict of each member that has trained on a data set of its own, has test samples, and has saved a
 * model. Trains one member on each processor. A failure or Ctrl-C costs only verdicts, and not the swarm's result.
 */
export async function findVerdicts(
  members: readonly RehearsalMember[],
  endings: readonly FinalStatus[],
  { trainer, print, ...options }: VerdictsOptions,
): Promise<Map<RehearsalMember, MemberVerdict>> {
  const waiting = members.flatMap((member, i) => {
    const { evaluation, modelPath } = endings[i] ?? {}
    const hasTrained = member.dataset !== undefined && member.role === trainer && modelPath !== undefined
    return hasTrained && evaluation !== undefined && evaluation.samples > 0 ? [{ member, evaluation }] : []
  })
  if (waiting.length > 0)
    print('Each honest peer now trains alone, for comparison (--no-baseline skips this).')
  const verdicts = new Map<RehearsalMember, MemberVerdict>()
  const threads = Math.max(1, Math.floor(availableParallelism() / waiting.length))
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined && !options.signal.aborted; next = waiting.shift()) {
      const { member, evaluation } = next
      try {
        verdicts.set(
          member,
          compareWithBaseline(evaluation, await measureBaseline(member, { ...options, threads })),
        )
      } catch (error) {
        print(
          `${member.name}: warning: it has no verdict, because training alone ended early: ${reasonOf(error)}`,
        )
      }
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work))
  return verdicts
}
