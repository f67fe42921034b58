/** Describes a run of sites that train a script. Both the simulator and whole daemons can play it. */

import { admitOnly } from '../../../src/cli/swarm/init.ts'
import { scriptProtocol } from '../../../src/daemon/learner/script-facts.ts'
import type { Milliseconds, PeerId, Step } from '../../../src/messaging/mesh.ts'
import type { Learner, ScriptModel } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import type { LearnRule } from '../../../src/settings/choices.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'
import { type ResolvedSwarm, resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { seededRandom } from '../../../src/util/prng.ts'

export const minute: Milliseconds = 60_000
export const hour: Milliseconds = 60 * minute

export interface Site {
  /** A `casualty` trains until it dies or its script hangs or crashes. Like an attacker, it counts towards f. */
  readonly role: 'trainer' | 'evaluator' | 'attacker' | 'casualty'
  readonly trainingMs: Milliseconds
  /** The number of samples that it claims. */
  readonly size: number
  /** Its learning rate. @default 0.1 */
  readonly rate?: number
  /** As for `--stream`. */
  readonly streams?: boolean
}

export interface Accident {
  readonly kind: 'outage' | 'restart' | 'lateStart' | 'freeze' | 'death' | 'hang' | 'crash'
  readonly sites: readonly number[]
  /** The accident happens `afterMs` into this round. For `lateStart`, that is when the site starts. */
  readonly round: Step
  readonly afterMs: Milliseconds
  /** An outage, a freeze or a restart ends after this time, or after `maxAbsentRounds`. @default 0 */
  readonly forMs?: Milliseconds
  /** Whether the sites of an outage also lose their links to each other. Only daemons play this. */
  readonly isTotal?: boolean
  /** The connections of a returning site break once it has downloaded this share of the state. */
  readonly dropsAt?: number | undefined
  /** Before a restart, a byte of the first site's checkpoint is flipped, or the file is cut short. */
  readonly damage?: 'flip' | 'cut' | undefined
}

/** Nobody can return to a run that has ended. */
export const maxAbsentRounds = 3

export interface Consortium {
  readonly seed: number
  /** The founder comes first. */
  readonly sites: readonly Site[]
  readonly f: number
  readonly rounds: Step
  readonly dimension: number
  readonly accidents: readonly Accident[]
  /**
   * A `staller` uses up every wait. A `splitter` gets its updates and models to only one member in time. Only an
   * `equivocator` signs messages that prove its attack. A `framer` is punctual, and lies only by its norm and size.
   * The last three are in false-returns.ts and flood.ts. @default discreet
   */
  readonly attackers?:
    | 'discreet'
    | 'equivocator'
    | 'staller'
    | 'splitter'
    | 'framer'
    | 'pretender'
    | 'restarter'
    | 'flooder'
    | undefined
  readonly isListed?: boolean | undefined
  readonly roundLimitMs?: Milliseconds | undefined
  readonly serverOptimiser?: 'none' | 'adam' | undefined
  /** How many of the model's last values are an exact tensor. */
  readonly exact?: number | undefined
  /** How many of the values after those are running statistics. */
  readonly statistics?: number | undefined
  readonly every?: number | undefined
  /** As for `--learn`. Only the oracle's sites play that (test/recovery/oracle). */
  readonly learn?: LearnRule | undefined
  /** Further settings, as for `--set`. */
  readonly set?: readonly string[] | undefined
  /** The bandwidth that the swarm file assumes, and that each site has. @default unlimited links */
  readonly mbitPerSecond?: number | undefined
  /** Whether the model stands for a large one: members pull its updates, and the bandwidth also limits downloads. */
  readonly isLarge?: boolean
  readonly saveEverySteps?: number | undefined
  /** All scripts leave their loop when they get the model of this round. */
  readonly stopsAt?: Step
}

export const lastTrainedRound = ({ rounds, stopsAt = rounds + 1 }: Consortium): Step => stopsAt - 1

export const hasFalseReturns = ({ attackers }: Consortium): boolean =>
  attackers === 'pretender' || attackers === 'restarter' || attackers === 'flooder'

export const checkpointName = 'checkpoint.safetensors'

export const sitesWith = ({ sites }: Pick<Consortium, 'sites'>, ...roles: Site['role'][]): number[] =>
  sites.flatMap(({ role }, site) => (roles.includes(role) ? site : []))

/** The upload rate of a site. A quarter is added for headers and relays. */
export const bytesPerMsOf = ({ mbitPerSecond = Number.POSITIVE_INFINITY }: Consortium): number =>
  1.25 * 125 * mbitPerSecond

export const firstModel = 'a'.repeat(64)

export const scriptModelOf = ({ exact = 0, statistics = 0 }: Consortium): ScriptModel => ({
  buffers: exact + statistics,
  frozen: 'none',
  ...(exact > 0 && { exact: { values: exact, names: 'exact' } }),
})

/** Returns the swarm that `medoid up --trainer` founds from the file of `medoid init --script`. */
export function scriptSwarm(consortium: Consortium, peers: readonly PeerId[]): ResolvedSwarm {
  const { f, rounds, dimension, isListed, roundLimitMs, serverOptimiser, every, mbitPerSecond } = consortium
  const evaluators = sitesWith(consortium, 'evaluator').map((site) => peers[site])
  const assignments = [
    ...(isListed ? admitOnly(peers.slice(1)) : [`n=${peers.length}`]),
    ...Object.entries({
      f,
      saveEverySteps: consortium.saveEverySteps,
      'limits.inlineBytes': consortium.isLarge ? 1_024 : undefined,
      'training.steps': rounds,
      'synchrony.roundLimitMs': roundLimitMs,
      'synchrony.minMbitPerSecond': mbitPerSecond === 1 ? undefined : mbitPerSecond,
      'agreement.serverOptimiser': serverOptimiser,
      'agreement.protocol': every && `local-steps:every=${every}`,
      'membership.evaluators': evaluators.length > 0 ? `[${evaluators}]` : undefined,
    }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`)),
    ...(consortium.set ?? []),
  ]
  const { settings } = newSwarm(withFlagDefaults(assignments, { learn: consortium.learn, script: true }))
  const agreement = { ...settings.agreement, protocol: scriptProtocol(settings) }
  return resolveSwarm({
    defaults: 'plain',
    ...settings,
    agreement,
    model: dimension,
    firstModel,
    scriptModel: scriptModelOf(consortium),
    lookupTables: undefined,
  })
}

/** Each site has another optimum. So two members that aggregate different updates get different models. */
export function siteLearner({ seed, dimension, sites }: Consortium, site: number): Learner {
  const random = seededRandom(seed, 'optimum', site)
  const center = Float32Array.from({ length: dimension }, () => 0.5 + random.uniform())
  return quadraticLearner({ center, schedule: { kind: 'constant', rate: sites[site]?.rate ?? 0.1 } })
}
