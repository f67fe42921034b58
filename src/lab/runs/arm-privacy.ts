/**
 * The privacy of a simulated swarm: the real mechanism and budget, with seeded random numbers and no ledger. Attackers
 * add noise like everybody else, except under the attack `in-noise`.
 */
import type { Learner } from '../../model/learner.ts'
import { withBudget } from '../../model/private/budget.ts'
import type { SimulatedPrivacy } from '../../model/private/options.ts'
import { accountFor, calibrateNoise, releasesOf } from '../../privacy/accountant.ts'
import { seededRandom } from '../../util/prng.ts'
import type { ResolvedArm } from '../scenarios/resolve-arm.ts'

export interface ArmPrivacy {
  /** The options of each member. A member that restarts keeps its counts, and draws new batches and noise. */
  readonly members: readonly SimulatedPrivacy[]
  /** Returns `learner` under the budget of the member at `position`, which lasts across restarts. */
  charging(position: number, learner: Learner): Learner
  /** Returns the largest epsilon that an honest member has spent. */
  spent(): number
}

/** Returns undefined if the arm has no section `privacy`. */
export function armPrivacy({
  settings,
  protocol,
  roles,
  attacks,
  honest,
}: ResolvedArm): ArmPrivacy | undefined {
  const { privacy, seed, training } = settings
  if (privacy === undefined) return undefined
  const { sampling, clip, delta } = privacy
  const { localSteps = 1 } = protocol
  const levels = calibrateNoise({ ...privacy, steps: training.steps * localSteps })
  const rounds = roles.map(() => 0)
  return {
    members: roles.map((_, position) => {
      const steps = seededRandom(seed, 'private steps', position)
      return {
        sampling,
        clip,
        countNoise: levels.countNoise,
        noise: attacks.get(position)?.skipsNoise ? 0 : levels.noise,
        randomFor: (purpose) =>
          purpose === 'steps' ? steps : seededRandom(seed, 'private counts', position),
      }
    }),
    charging: (position, learner) =>
      withBudget(learner, {
        steps: localSteps,
        charge() {
          const charged = rounds[position] ?? 0
          if (charged === training.steps) return false
          rounds[position] = charged + 1
          return true
        },
      }),
    spent() {
      const most = Math.max(...honest.map((position) => rounds[position] ?? 0))
      return accountFor(releasesOf({ ...levels, sampling }, most * localSteps), delta).epsilon
    },
  }
}
