/**
 * Local SGD: peers train alone for H steps, and then average their models (S. Stich, "Local SGD converges fast and
 * communicates little", ICLR 2019). A baseline without a defence.
 *
 * Assumes: no peer is Byzantine; all start from the same model.
 * Guarantees:
 *   - If all peers are in time, their models are equal bit for bit after each averaging.
 *   - With H = 1, the peers in effect run gradient descent on all their data together. With a larger H they do not,
 *     because each model drifts towards its own peer's data between two averagings.
 *   - One attacker can move all models anywhere.
 * How, at each step t:
 *   1. compute a gradient g at the model theta, and take the step: theta = theta - eta(t) g
 *   2. if H divides t, or t is the last step: send theta to all, gather their models, and set theta to the mean
 * Changes from the paper: src/protocols/papers/averaging/README.md.
 */
import { combineGathered, reportExchange } from '../../../agreement/combine-gathered.ts'
import { parseAgreementRule } from '../../../agreement/rule.ts'
import {
  type AgreementReport,
  reportWork,
  type StepReport,
  waitingCallback,
} from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import { exchange } from '../../../messaging/exchange.ts'
import { defaultWindow, type Mesh, type Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { assessAveraging, averagingWait } from '../../../protocols/averaging-guard.ts'
import { protocolRow, type RunOptions } from '../../../protocols/protocol.ts'
import { describeModels, serverless, takeLocalStep } from '../../../protocols/serverless.ts'
import { modelTag } from '../../../protocols/tags.ts'
import { whole } from '../../../util/parameter.ts'

const average = parseAgreementRule('average')

/**
 * Upper limit on H, the number of local steps between averaging rounds. The protocol needs a window of 2H steps, and
 * the largest possible window is 64.
 */
const maxLocalSteps = 32

export interface LocalSteps {
  readonly local: number
}

export const localSgdRow = protocolRow(
  'Local SGD: members train alone, and average their models every few steps. A baseline without a defence.',
  { local: whole(1, maxLocalSteps, 8) },
  ({ local }) => ({
    ...serverless,
    recovery: { kind: 'handover' },
    // The mesh must keep the messages of two averagings, because a peer may be one averaging ahead.
    window: () => Math.max(defaultWindow, 2 * local),
    assess: (plan) =>
      assessAveraging(plan, {
        phase: 'model',
        rule: 'averaging of models',
        promise: `all models are the same after every ${local} steps`,
      }),
    describe: ({ dimension }) => describeModels(dimension, 'all'),
    maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
    cost({ n, dimension }, step) {
      const messages = step % local === 0 ? n * (n - 1) : 0
      return { messages, bytes: 4 * dimension * messages }
    },
    run: (mesh, learner, options) => localSgd(mesh, learner, { ...options, local }),
  }),
  { page: 'averaging' },
)

export async function* localSgd(
  mesh: Mesh,
  learner: Learner,
  options: RunOptions & LocalSteps,
): AsyncGenerator<StepReport, void, undefined> {
  const { steps, firstStep = 1, local } = options
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    // Advance to the step of the next averaging now, so that the mesh accepts the models of faster peers.
    const averagingStep = Math.min(steps, local * Math.ceil(step / local))
    mesh.advance(averagingStep)

    const theta = await takeLocalStep(learner, step, timer, options)

    let model: AgreementReport | undefined
    if (step === averagingStep) {
      model = await averageModels(mesh, step, theta, timer, options)
      const { after } = model
      await timer.compute(() => learner.load(after))
    }
    yield { step, gradient: undefined, model, times: timer.take() }
  }
}

async function averageModels(
  mesh: Mesh,
  step: Step,
  theta: Float32Array,
  timer: StepTimer,
  { f, wait, combine, onProgress, signal }: RunOptions,
): Promise<AgreementReport> {
  const tag = modelTag(step)
  const waiting = averagingWait(wait, { expected: mesh.members.length, f, minimum: 1 })
  const common = { codec: f32(theta.length), ...waitingCallback(onProgress, tag), signal }
  const models = await timer.exchange(() => exchange(mesh, tag, theta, { ...waiting, ...common }))
  reportWork(onProgress, { step, phase: tag.phase, doing: 'rule' })
  const mean = await timer.rule(() =>
    combineGathered(mesh, models, { rule: average, f: 0, own: theta, combine }),
  )
  return reportExchange(models, mean, { before: theta, f })
}
