/**
 * Assembles the options of a protocol from a swarm's settings: how long a round waits, for how many members, and how
 * the rule treats buffers. Daemons, the simulator and the accuracy benchmarks all start their protocol with these
 * options, so a change here or in the protocol reaches all of them.
 */
import type { AgreementWait } from '../agreement/averaging-agreement.ts'
import { combineBuffersApart } from '../agreement/combine-buffers.ts'
import { type Combine, combineOnThisThread } from '../agreement/rule.ts'
import type { Patience } from '../messaging/deadlines/patience.ts'
import { type Synchrony, synchronousWait } from '../messaging/exchange.ts'
import type { Step } from '../messaging/mesh.ts'
import type { RoundWaiting } from '../messaging/waiting/interfaces.ts'
import type { Protocol, ProtocolPlan, RunOptions } from './protocol.ts'
import { canReturn } from './recovery-method.ts'

/** The settings of a run that are the same for all members. */
export interface RunSettings {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
  readonly steps: Step
  readonly synchrony: Synchrony
  /** A member keeps the messages of this many steps before and after its current one. */
  readonly window: Step
  /** Returns the batch size for a step. @default the learner's own batch size */
  readonly batch?: RunOptions['batch']
}

/** The parts of a daemon that a simulated member lacks. They do not change the result of a round. */
export interface MemberServices {
  /** Whether a round waits for n - f updates. @default true */
  readonly pauses?: boolean
  /** Computes the rule on other threads, and records each member's influence. @default the calling thread */
  readonly aggregator?: {
    readonly combine: Combine
    readonly influences: { readonly extend: (whole: Float32Array, parameters: Float32Array) => void }
  }
  /** Extends the deadline for members that are still working. */
  readonly patience?: Patience
  /** What rounds with a timetable know of the other members. @default only the settings */
  readonly rounds?: RoundWaiting | undefined
}

export type MemberRunOptions = Omit<RunOptions, 'signal'>

/** Returns the options for one member. They hold its record of late members, so members must not share them. */
export function runOptions(
  settings: RunSettings,
  { aggregator, ...waiting }: MemberServices = {},
): MemberRunOptions {
  const { plan, steps, batch, window } = settings
  const combine = combineFor(plan, aggregator)
  return { ...plan, steps, batch, window, combine, wait: waitPolicy(settings, waiting) }
}

/** Returns the function that applies a rule to the members' vectors. */
export function combineFor(plan: ProtocolPlan, aggregator?: MemberServices['aggregator']): Combine {
  if (aggregator === undefined) return combineBuffersApart(combineOnThisThread, plan)
  return combineBuffersApart(aggregator.combine, { ...plan, onResult: aggregator.influences.extend })
}

function waitPolicy(settings: RunSettings, { patience, rounds, pauses }: MemberServices): AgreementWait {
  const { plan } = settings
  const { policy, f } = plan
  if (policy !== 'synchronous') return { policy }
  const wait = synchronousWait(settings.synchrony, { f, canAdapt: canReturn(settings) })
  return {
    ...wait,
    ...(patience && { patience }),
    ...(rounds && { rounds }),
    pauses: pauses ?? true,
  }
}

interface Settings extends Pick<RunSettings, 'synchrony'> {
  readonly training: { readonly steps: Step; readonly batch: number }
  readonly agreement: { readonly growingBatch: boolean }
}

/** Reads the settings of a swarm file or a scenario that are not part of the plan. */
export function scheduleOf({
  training,
  agreement,
  synchrony,
}: Settings): Pick<RunSettings, 'steps' | 'synchrony' | 'batch'> {
  const growingBatch = (step: Step) => Math.min(step, training.batch)
  return { steps: training.steps, synchrony, ...(agreement.growingBatch && { batch: growingBatch }) }
}
