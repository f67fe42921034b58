/** Tells the founder of a swarm under the default protocol how to get LEARN instead. */
import { dirname, join } from 'node:path'
import { type LearnRule, learnRules } from '../../settings/choices.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { medoidCommand } from '../../util/shell-command.ts'

interface HintFlags {
  readonly file: string
  readonly set: readonly string[]
  readonly data?: string
  readonly admit?: readonly string[]
  readonly script?: boolean
  readonly roundLimit?: string
  readonly facts?: string
}

/**
 * Returns the lines with the `init` command for the same swarm under LEARN, or none if no rule of LEARN fits the swarm.
 *
 * @param plan makes the swarm under a rule, and throws a coded error if `init` would refuse that swarm
 */
export function learnHint(flags: HintFlags, plan: (rule: LearnRule) => void): string[] {
  const rule = learnRules.find((one) => fits(one, plan))
  if (rule === undefined) return []
  const { file, set, data, admit, script, roundLimit, facts } = flags
  const given = { '--data': data, '--admit': admit?.join(), '--round-limit': roundLimit, '--facts': facts }
  const command = medoidCommand(
    'init',
    join(dirname(file), file.endsWith('learn.yaml') ? 'learn-2.yaml' : 'learn.yaml'),
    ...(script ? ['--script'] : []),
    '--learn',
    rule,
    ...Object.entries(given).flatMap(([option, value]) => (value === undefined ? [] : [option, value])),
    ...set.flatMap((assignment) => ['--set', assignment]),
  )
  return [
    'protocol     this file selects the default protocol. For LEARN, which the tutorials use, run this instead:',
    `             ${command}`,
  ]
}

function fits(rule: LearnRule, plan: (rule: LearnRule) => void): boolean {
  try {
    plan(rule)
    return true
  } catch (error) {
    if (isCodedError(error)) return false
    throw error
  }
}
