/** `medoid demo`: a rehearsal of a built-in swarm, which learns MNIST while some of its peers attack. */
import { parseAgreementRule } from '../../agreement/rule.ts'
import { type OwnRuleCopy, ownRuleSetting } from '../../daemon/swarm/own-rule-setting.ts'
import { type ResolvedSwarm, resolveSwarm, withOwnRule } from '../../daemon/swarm/resolve-swarm.ts'
import { defaultWireLimits } from '../../peer/limits.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import type { ModelName } from '../../settings/training.ts'
import { attacksOfMembers } from '../rehearsal/members.ts'
import type { RehearsalReport } from '../rehearsal/report.ts'
import { type RehearsalContext, type RehearsalFlags, runRehearsal } from '../rehearsal/run-rehearsal.ts'
import { readOwnRule } from '../shared/own-rule-file.ts'
import { localStepsTraining } from './local-steps-training.ts'
import {
  defaultEpsilon,
  privateMnistModel,
  privateMomentum,
  privateRate,
  privateRule,
} from './private-defaults.ts'

export interface DemoFlags extends RehearsalFlags {
  /** The number of peers. Each peer is a process. */
  readonly peers: number
  /** The number of attackers among the peers. */
  readonly byzantine: number
  /** The attacks, separated by commas: one for each attacker. If there are too few, the last attack is repeated. */
  readonly attack: string
  readonly rule: string
  readonly modelRule: string
  readonly steps: number
  readonly model: ModelName | typeof privateMnistModel
  readonly seed: number
  readonly private?: boolean
  /** With it, the swarm is private. */
  readonly epsilon?: number
}

/** Gives a private demo its own defaults. @param isDefault whether the user has left an option out */
export function withPrivateDefaults(flags: DemoFlags, isDefault: (option: string) => boolean): DemoFlags {
  if (!flags.private && flags.epsilon === undefined) return flags
  return {
    ...flags,
    epsilon: flags.epsilon ?? defaultEpsilon,
    ...(isDefault('rule') && { rule: privateRule }),
    ...(isDefault('model') && { model: privateMnistModel }),
  }
}

/** @throws GAR_* and SWARM_* if an option is wrong, and the errors of `runRehearsal` */
export async function demo(flags: DemoFlags, context: RehearsalContext): Promise<RehearsalReport> {
  const ruleFile = isScriptPath(flags.rule) ? flags.rule : undefined
  const swarm = demoSwarm(flags, ruleFile === undefined ? undefined : await readOwnRule(ruleFile))
  const attacks = attacksOfMembers(flags, flags.peers)
  return runRehearsal({ ...flags, kind: 'demo', swarm, datasets: [], attacks, ruleFile }, context)
}

/**
 * Returns the settings of the demo's swarm. They assume that no honest member is late (`late` is 0), because all peers
 * run on one machine.
 */
function demoSwarm(flags: DemoFlags, ownRule: OwnRuleCopy | undefined): ResolvedSwarm {
  const { peers, byzantine, modelRule, steps, model, seed, epsilon } = flags
  const rule = ownRule === undefined ? flags.rule : ownRuleSetting(ownRule)
  const { minimum } = ownRule?.rule ?? parseAgreementRule(rule)
  const swarm = resolveSwarm({
    name: 'demo',
    n: peers,
    // Averaging withstands no attacker, so it can only run with f = 0.
    f: Number.isFinite(minimum(byzantine)) ? byzantine : 0,
    seed,
    task: { split: 'dirichlet', alpha: 0.5 },
    model,
    training: localStepsTraining(model === privateMnistModel ? 'mlp' : model, steps),
    ...(epsilon !== undefined && { privacy: { epsilon } }),
    agreement: { protocol: 'local-steps', rule, modelRule },
    synchrony: { policy: 'synchronous', late: 0, deadlineMs: 5_000, missLimit: 2 },
    // Frequent, small measurements give the page a curve. The last measurement uses all test images.
    evaluation: { everySteps: 2, samples: 2_000 },
    saveEverySteps: 0,
    limits: { inlineBytes: defaultWireLimits.inlineLimit },
  })
  const rate = privateRate(swarm)
  if (rate === undefined) return withOwnRule(swarm, ownRule)
  const training = { steps, momentum: privateMomentum, learningRate: { kind: 'cosine', rate } } as const
  return withOwnRule(resolveSwarm({ ...swarm.settings, training }), ownRule)
}
