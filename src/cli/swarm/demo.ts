/** `medoid demo`: a rehearsal of a built-in swarm, which learns MNIST while some of its peers attack. */

import { parseAgreementRule } from '../../agreement/rule.ts'
import { parseAttack, splitAttacks } from '../../attack/parse-attack.ts'
import { attacksOfMembers } from '../../lab/rehearsal/members.ts'
import { nextAfterDemo } from '../../lab/rehearsal/next-commands.ts'
import type { RehearsalReport } from '../../lab/rehearsal/report.ts'
import {
  type RehearsalContext,
  type RehearsalFlags,
  runRehearsal,
} from '../../lab/rehearsal/run-rehearsal.ts'
import type { LearnRule } from '../../settings/choices.ts'
import { defaultEpsilon, linearModel, privateRule } from '../../settings/defaults/private-training.ts'
import { mnistLearnSteps } from '../../settings/defaults/training.ts'
import { learnMembers } from '../../settings/init/learn-flag.ts'
import { newSwarm, withFlagDefaults } from '../../settings/init/new-swarm.ts'
import { readOwnRule } from '../../settings/init/own-rule-file.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import { idleAttackWarnings } from '../../settings/swarm-file/idle-settings.ts'
import { type OwnRuleCopy, ownRuleSetting } from '../../settings/swarm-file/own-rule-setting.ts'
import { type ResolvedSwarm, withOwnRule } from '../../settings/swarm-file/resolve-swarm.ts'
import type { ModelName } from '../../settings/training.ts'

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
  readonly quick?: boolean
  readonly intro?: boolean
  /** The rounds of `intro`, if it selects LEARN. */
  readonly introSteps?: number
  readonly model: ModelName | typeof linearModel
  readonly seed: number
  /** Selects the protocol LEARN with this rule, in place of `rule` and `modelRule`. */
  readonly learn?: LearnRule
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
    ...(isDefault('model') && { model: linearModel }),
  }
}

/** LEARN exchanges vectors for each batch, so its demo is as small as possible. */
export function withLearnSizes(flags: DemoFlags, isDefault: (option: string) => boolean): DemoFlags {
  if (flags.learn === undefined) return flags
  const byzantine = isDefault('byzantine') ? 1 : flags.byzantine
  return {
    ...flags,
    byzantine,
    ...(isDefault('peers') && { peers: learnMembers(flags.learn, [`f=${byzantine}`]) }),
    ...(isDefault('steps') && { steps: mnistLearnSteps }),
  }
}

/** Enough for an accuracy of about 0.9, in the time that `--quick` takes. */
const defaultIntroSteps = 70

/** Chooses LEARN with MDA, unless the user has chosen a protocol, or an option that works only under the default one. */
export function withIntroDefaults(flags: DemoFlags, isDefault: (option: string) => boolean): DemoFlags {
  if (!flags.intro) return flags

  const quick = { ...flags, quick: true }
  const hasChosen = flags.quick || flags.learn !== undefined || flags.epsilon !== undefined
  if (hasChosen || !isDefault('rule') || !isDefault('modelRule')) return quick

  const learn = {
    ...withLearnSizes({ ...quick, learn: 'mda' }, isDefault),
    ...(isDefault('steps') && { steps: flags.introSteps ?? defaultIntroSteps }),
  }
  const hasEnoughPeers = learn.peers >= learnMembers('mda', [`f=${learn.byzantine}`])
  return hasEnoughPeers && (isDefault('attack') || stagesAllAttacks(learn)) ? learn : quick
}

function stagesAllAttacks(flags: DemoFlags): boolean {
  const swarm = demoSwarm(flags, undefined)
  const texts = splitAttacks(flags.attack)
  const idle = texts
    .filter((text) => !isScriptPath(text))
    .flatMap((text) => idleAttackWarnings(parseAttack(text), swarm))
  return texts.length <= flags.byzantine && idle.length === 0
}

/** Enough for an accuracy above 0.93, and for the findings about the attackers. */
const quickRounds = 20

/** LEARN and private training need all their rounds. */
export function withQuickRounds(flags: DemoFlags, isDefault: (option: string) => boolean): DemoFlags {
  const isPlain = flags.learn === undefined && flags.epsilon === undefined
  return flags.quick && isPlain && isDefault('steps') ? { ...flags, steps: quickRounds } : flags
}

/** @throws GAR_* and SWARM_* if an option is wrong, and the errors of `runRehearsal` */
export async function demo(flags: DemoFlags, context: RehearsalContext): Promise<RehearsalReport> {
  const ruleFile = isScriptPath(flags.rule) ? flags.rule : undefined
  const swarm = demoSwarm(flags, ruleFile === undefined ? undefined : await readOwnRule(ruleFile))
  const attacks = attacksOfMembers(flags, flags.peers)
  const report = await runRehearsal(
    { ...flags, kind: 'demo', swarm, datasets: [], attacks, ruleFile },
    context,
  )
  for (const line of nextAfterDemo(report.swarm.rule)) context.screen.print(line)
  return report
}

/** Returns the settings of `medoid init`, with those that a short run on one machine needs. */
function demoSwarm(flags: DemoFlags, ownRule: OwnRuleCopy | undefined): ResolvedSwarm {
  const { peers, byzantine, modelRule, steps, model, seed, epsilon, learn } = flags
  const rule = ownRule === undefined ? (learn ?? flags.rule) : ownRuleSetting(ownRule)
  const { minimum } = ownRule?.rule ?? parseAgreementRule(rule)
  const settings = {
    name: 'demo',
    n: peers,
    // Averaging withstands no attacker, so it can only run with f = 0.
    f: Number.isFinite(minimum(byzantine)) ? byzantine : 0,
    seed,
    model,
    'task.split': 'dirichlet',
    'task.alpha': 0.5,
    'training.steps': steps,
    ...(epsilon !== undefined && { 'privacy.epsilon': epsilon }),
    ...(learn === undefined && {
      'agreement.rule': JSON.stringify(rule),
      'agreement.modelRule': JSON.stringify(modelRule),
    }),
    // Frequent, small measurements give the page a curve. The last measurement uses all test images.
    'evaluation.everySteps': learn === undefined ? 2 : 20,
    'evaluation.samples': flags.quick ? 1_000 : 2_000,
    saveEverySteps: 0,
  }
  const set = Object.entries(settings).map(([name, value]) => `${name}=${value}`)
  return withOwnRule(newSwarm(withFlagDefaults(set, flags)), ownRule)
}
