import { firstCoordinates } from '../../agreement/combine-buffers.ts'
import type { AgreementRule } from '../../agreement/rule.ts'
import type { RuleState, RuleView, RunningRule } from '../../gar/rule-state.ts'
import { startRule } from '../../gar/start-rule.ts'
import { flatLayout } from '../../gar/stateful-rule.ts'
import type { Mesh, PeerId, Step } from '../../messaging/mesh.ts'
import type { Learner } from '../../model/learner.ts'
import type { Vector } from '../../util/stored-data.ts'
import type { RunOptions } from '../protocol.ts'

interface Round {
  readonly step: Step
  readonly received: readonly { readonly peer: PeerId; readonly value: Vector }[]
  readonly sizes: readonly number[] | undefined
  readonly model: Float32Array
}

/** The loss is measured on this many samples: a rule may ask once for each member in each round. */
const lossSamples = 256

/**
 * Carries a rule such as `history` from round to round. Its state is in no message, so nobody has to be trusted for it.
 * The state belongs to `RunOptions.ruleContext`, and so outlives an interruption of the protocol.
 */
export class RuleMemory {
  readonly #mesh: Mesh
  readonly #options: RunOptions
  readonly #rule: RunningRule<AgreementRule>

  constructor(mesh: Mesh, options: RunOptions) {
    const state: RuleState = options.ruleContext?.state ?? new Map()
    this.#mesh = mesh
    this.#options = options
    this.#rule = startRule(options.rule, state)
  }

  /** Adds a round to the memory, and returns the rule that combines its vectors. */
  async ruleFor({ step, received, sizes, model: whole }: Round): Promise<AgreementRule> {
    const { self, scratch, clock } = this.#mesh
    const { f, buffers = 0, ruleContext } = this.#options
    const { layout, learner, save } = ruleContext ?? {}
    const model = whole.subarray(0, whole.length - buffers)
    const view: RuleView<Vector> = {
      updates: received.map(({ value }) => firstCoordinates(value, model.length)),
      members: received.map(({ peer }) => peer),
      sizes: received.map((_, i) => sizes?.[i] ?? 0),
      self,
      f,
      round: step,
      model,
      layout: layout?.filter(({ end }) => end <= model.length) ?? flatLayout(model),
      loss: learner && ((tried) => lossOf(learner, tried, model.length)),
    }
    const rule = await this.#rule(view, {
      scratch,
      pause: () => clock.sleep(1),
      hold: (work) => clock.hold(work),
    })
    await save?.()
    return rule
  }
}

async function lossOf(
  learner: Pick<Learner, 'evaluate'>,
  model: Float32Array,
  length: number,
): Promise<number> {
  if (!(model instanceof Float32Array) || model.length !== length)
    throw new TypeError(`loss needs a Float32Array of ${length} values`)
  return (await learner.evaluate({ samples: lossSamples, trial: model.slice() })).loss
}
