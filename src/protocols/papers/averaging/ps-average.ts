/**
 * A parameter server that averages gradients (M. Li et al., "Scaling distributed machine learning with the parameter
 * server", OSDI 2014). A baseline without a defence.
 *
 * Assumes: no member is Byzantine; one member is the server, and n workers have data.
 * Guarantees: if every gradient is in time, the model follows gradient descent on the mean of the workers' losses, up
 *   to rounding. One attacker can move the model anywhere.
 * How, at each step t:
 *   1. the server publishes its model theta
 *   2. each worker sends the server its gradient at theta (one-server.ts)
 *   3. the server applies the mean of the gradients received: theta = theta - learning rate(t) * mean
 *   After the last step the server publishes the trained model.
 */
import { combineGathered, reportExchange } from '../../../agreement/combine-gathered.ts'
import { parseAgreementRule } from '../../../agreement/rule.ts'
import { reportWork, type StepReport } from '../../../agreement/step-report.ts'
import { StepTimer } from '../../../agreement/step-timer.ts'
import type { Mesh } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { assessAveraging, averagingWait } from '../../../protocols/averaging-guard.ts'
import { protocolRow, type RunOptions } from '../../../protocols/protocol.ts'
import { peersWithRole, roleOf } from '../../../protocols/roles.ts'
import { gradientTag } from '../../../protocols/tags.ts'
import { gatherVectors } from '../gather-vectors.ts'
import { describeOneServer, gradientWorker, publishModel } from '../one-server.ts'

const average = parseAgreementRule('average')

export const psAverageRow = protocolRow(
  'A parameter server that averages the gradients of its workers. A baseline without a defence.',
  {},
  () => ({
    trainer: 'worker',
    servers: ['server'],
    serverF: 0,
    resultRole: 'server',
    recovery: { kind: 'handover' },
    rules: [],
    data: 'own',
    assess: (plan) =>
      assessAveraging(plan, {
        phase: 'gradient',
        rule: 'averaging at a server',
        promise: 'each round takes the mean of the gradients received',
      }),
    describe: ({ dimension }) => describeOneServer(dimension),
    maxTraffic: ({ dimension }) => ({ messages: 1, bytes: 4 * dimension }),
    cost: ({ n, dimension }) => ({ messages: 2 * n, bytes: 8 * dimension * n }),
    run: (mesh, learner, options) =>
      roleOf(mesh.self, mesh.members, ['server', 'worker']) === 'server'
        ? averagingServer(mesh, learner, options)
        : gradientWorker(mesh, learner, options),
  }),
  { page: 'averaging' },
)

export async function* averagingServer(
  mesh: Mesh,
  learner: Learner,
  { steps, firstStep = 1, f, wait, combine, onProgress, signal }: RunOptions,
): AsyncGenerator<StepReport, void, undefined> {
  const workers = peersWithRole(mesh.members, 'worker')
  const gathering = {
    ...averagingWait(wait, { expected: workers.length, f, minimum: 1 }),
    ...{ from: workers, dimension: learner.dimension, onProgress, signal },
  }
  const timer = new StepTimer(mesh.clock)

  for (let step = firstStep; step <= steps; step++) {
    mesh.advance(step)
    const tag = gradientTag(step)

    const theta = await timer.compute(() => learner.parameters())
    await timer.exchange(() => publishModel(mesh, step, theta))

    const gradients = await timer.exchange(() => gatherVectors(mesh, tag, gathering))

    reportWork(onProgress, { step, phase: tag.phase, doing: 'rule' })
    const combining = { rule: average, f: 0, own: theta, combine }
    const mean = await timer.rule(() => combineGathered(mesh, gradients, combining))
    await timer.compute(() => learner.apply(mean.vector, step))

    const gradient = reportExchange(gradients, mean, { before: mean.vector, f })
    yield { step, gradient, model: undefined, times: timer.take() }
  }

  mesh.advance(steps + 1)
  await publishModel(mesh, steps + 1, await timer.compute(() => learner.parameters()))
}
