/** Gives a rule that remembers rounds its stored state, and its view of this member's model and data. */
import type { RuleState } from '../../gar/rule-state.ts'
import type { Mesh } from '../../messaging/mesh.ts'
import type { RuleContext } from '../../protocols/protocol.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { OpenedLearner } from '../learner/open-learner.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { readRuleState, ruleStatePath, writeRuleState } from '../state/rule-state-file.ts'

interface RuleSurroundings {
  readonly swarm: ResolvedSwarm
  /** The run's id. */
  readonly run: string
  /** Whether this member resumes training, and so should find a stored state. */
  readonly expectsState: boolean
  readonly mesh: Pick<Mesh, 'scratch'>
  readonly opened: Pick<OpenedLearner, 'learner' | 'layout'> | undefined
}

/** A lost state weakens the rule for some rounds, but must not end the member's run. */
export async function openRuleContext(
  { data, log, options }: Pick<PeerContext, 'data' | 'log' | 'options'>,
  { swarm: { plan, settings }, run, mesh, opened, expectsState }: RuleSurroundings,
): Promise<RuleContext | undefined> {
  if (plan.rule.withRound === undefined) return undefined
  const { rule } = settings.agreement
  const path = ruleStatePath(data)
  const runs = settings.continues ? [run, settings.continues.run] : [run]
  const state = await readRuleState(data, { runs, rule }, mesh.scratch).catch((error): RuleState => {
    if (error.code !== 'ENOENT')
      log.warn(`the rule starts without its earlier state, which cannot be read: ${reasonOf(error)}`, {
        path,
      })
    else if (expectsState)
      log.warn('the rule starts without its earlier state, whose file is missing', { path })
    return new Map()
  })
  const mayReadData = options.learner === undefined && settings.privacy === undefined
  let hasWarned = false
  return {
    state,
    layout: opened?.layout,
    learner: mayReadData ? opened?.learner : undefined,
    save: () =>
      writeRuleState(data, state, { run, rule }).catch((error) => {
        if (!hasWarned)
          log.warn(`a restart would lose the rule's state, which cannot be stored: ${reasonOf(error)}`, {
            path,
          })
        hasWarned = true
      }),
  }
}
