/** Compares each member of a rehearsal with itself alone, and gives it a model of its own. */
import { availableParallelism } from 'node:os'
import { verdictError } from '../../daemon/baseline/errors.ts'
import type { LoneScriptOptions } from '../../daemon/baseline/lone-script.ts'
import {
  canFineTune,
  canTrainAlone,
  findOutcome,
  fineTuneOnly,
  type Outcome,
  type OutcomeOptions,
} from '../../daemon/baseline/outcome.ts'
import { measureOwnResults } from '../../daemon/baseline/own-scores.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { shareGpus } from './gpu-sharing.ts'
import type { RehearsedProject } from './member-folders.ts'
import { sharedEnvironment } from './member-process.ts'
import type { RehearsalMember } from './members.ts'
import type { FinalStatus } from './report.ts'

export interface VerdictsOptions extends Omit<OutcomeOptions, 'script'> {
  readonly script: (Pick<LoneScriptOptions, 'timeoutMs'> & { readonly project: RehearsedProject }) | undefined
  /** Whether members only make personalised models, as under `--personalise`. */
  readonly onlyFineTunes: boolean
  /** Gets what each member would publish under `--publish-own`. Without it, that is not measured. */
  readonly onOwnResults: ((member: RehearsalMember, results: OwnResults) => void) | undefined
  readonly print: (line: string) => void
}

/**
 * Returns the outcome of each honest member that has trained on a data set of its own, or by a script that evaluates.
 * Trains one member on each processor. A failure or Ctrl-C costs only outcomes, and not the swarm's result.
 */
export async function findVerdicts(
  members: readonly RehearsalMember[],
  endings: readonly FinalStatus[],
  { print, script, onlyFineTunes, onOwnResults, ...options }: VerdictsOptions,
): Promise<Map<RehearsalMember, Outcome>> {
  const waiting = members.flatMap((member, i) => {
    const ending = endings[i]
    if (ending === undefined) return []
    if (onlyFineTunes) return member.attack === undefined && canFineTune(ending) ? [{ member, ending }] : []
    const hasData = member.dataset !== undefined || script !== undefined
    return hasData && canTrainAlone(ending, options.own) ? [{ member, ending }] : []
  })
  const how = script === undefined ? '' : ', in a new process of its script'
  const { find, notice, failure } = onlyFineTunes
    ? {
        find: fineTuneOnly,
        notice: `Each honest member now fine-tunes the global model${how}.`,
        failure: 'it has no personalised model, because fine-tuning ended early',
      }
    : {
        find: findOutcome,
        notice: `Each honest member now trains alone${how}, for comparison (--no-baseline skips this).`,
        failure: 'it has no verdict, because training alone ended early',
      }
  if (waiting.length > 0) print(notice)
  const outcomes = new Map<RehearsalMember, Outcome>()
  const threads = Math.max(1, Math.floor(availableParallelism() / waiting.length))
  const gpuVariablesOf = shareGpus(members.length)
  const work = async () => {
    for (let next = waiting.shift(); next !== undefined && !options.signal.aborted; next = waiting.shift()) {
      const { member, ending } = next
      const identity = { member: member.number, name: member.name }
      const onWarning = (text: string) => print(`${member.name}: warning: ${text}`)
      try {
        if (onlyFineTunes && script && !ending.validates)
          throw verdictError({ code: 'COMMAND_NO_VALIDATION' })
        const own = script && {
          command: script.project.command,
          snapshot: script.project.snapshot,
          timeoutMs: script.timeoutMs,
          identity,
          onWarning: ({ message }: Error) => onWarning(message),
          environment: { ...(await sharedEnvironment(threads)), ...gpuVariablesOf(member.number) },
        }
        const lone = { ...options, threads, script: own }
        const outcome = await find(member, ending, lone)
        outcomes.set(member, outcome)
        onOwnResults?.(member, await measureOwnResults(member, ending, outcome, lone))
      } catch (error) {
        const lack = outcomes.has(member) ? 'its personalised model and its gain are not pooled' : failure
        onWarning(`${lack}: ${reasonOf(error)}`)
      }
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work))
  return outcomes
}
