/** How LEARN treats weights that few members train: it gives embedding tables leeway, and reports held tensors. */
import { type Leeway, leewayPass, type TensorRange, watchClamp, withLeeway } from '../gar/leeway.ts'
import type { Mesh, Step } from '../messaging/mesh.ts'
import { type BlockPass, finishPass, withPauses } from '../util/block-pass.ts'
import { combineGathered } from './combine-gathered.ts'
import { type HeldTensors, type PassRunner, watchHeldTensors } from './held-tensors.ts'
import { isLargeModel } from './model-buffers.ts'
import type { AgreementRule } from './rule.ts'

export interface RareRowOptions {
  /** The embedding tables, in which the clamp has leeway. */
  readonly tables?: readonly TensorRange[] | undefined
  /** Whether LEARN uses `tables`. @default false */
  readonly tableLeeway?: boolean | undefined
  /** `onHeld` gets the tensors in which the rule keeps removing most of this member's change. */
  readonly heldTensors?: HeldTensors | undefined
}

function leewayOf({ tables = [], tableLeeway }: RareRowOptions, n: number): Leeway | undefined {
  return tableLeeway && tables.length > 0 ? { tables, n } : undefined
}

/** Returns the rule as LEARN applies it to gradients, for attackers that try their vectors on it. */
export function asOnGradients(
  plan: RareRowOptions & { readonly rule: AgreementRule; readonly n: number },
): AgreementRule {
  const leeway = leewayOf(plan, plan.n)
  return leeway ? { ...plan.rule, aggregate: withLeeway(plan.rule, leeway) } : plan.rule
}

/** Returns, for each step, the function that combines the members' gradients. */
export function gradientCombiner(options: RareRowOptions, n: number): (step: Step) => typeof combineGathered {
  const leeway = leewayOf(options, n)
  const held = options.heldTensors && watchHeldTensors(options.heldTensors)
  if (leeway === undefined && held === undefined) return () => combineGathered

  return (step) => async (mesh, gathered, inputs) => {
    const watch = watchClamp(inputs.rule)
    const combined = await combineGathered(mesh, gathered, { ...inputs, rule: watch.rule })

    const { vector, distances } = combined
    const gradients = gathered.received.map(({ value }) => value)
    const passes = passRunner(mesh, vector)
    const clamped = watch.roundOf(gradients, vector, inputs.own)
    if (clamped && leeway) {
      const added = await passes.run(leewayPass, { ...clamped, ...leeway })
      distances?.set(distances.map((squared, j) => Math.max(0, squared + (added[j] as number))))
    }

    const own = gathered.received.findIndex(({ peer }) => peer === mesh.self)
    const round = watch.trimmedRoundOf(gradients, vector, own) ?? clamped
    if (round && held) await held(passes, step, round, own)
    return combined
  }
}

function passRunner({ scratch, clock }: Mesh, result: Float32Array): PassRunner {
  return {
    async run<Input, Output>(pass: BlockPass<Input, Output>, input: Input) {
      if (!isLargeModel(result.length)) return finishPass(pass, input)
      return clock.hold(scratch?.run(pass, input) ?? withPauses(pass.run(input)))
    },
  }
}
