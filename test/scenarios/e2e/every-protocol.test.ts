/** Every protocol of the table as daemons, in one process over real sockets: none is one of the simulator alone. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon } from '../../../src/daemon/daemon.ts'
import type { SwarmOrigin } from '../../../src/daemon/membership/find-swarm.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { protocolTable } from '../../../src/protocols/protocol-table.ts'
import { initSwarm } from '../../harness/init-swarm.ts'
import { assertNoFaults, temporaryDirectory } from './daemons.ts'

const trainers = 3
const steps = 3
const center = new Float32Array(512).fill(1)
const newLearner = () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } })
const { loss: firstLoss } = await newLearner().evaluate()

for (const protocol of Object.keys(protocolTable))
  test(`${protocol}: ${trainers} members that train, and its servers, take their steps and end`, async ({
    signal,
  }) => {
    // Members of BTARD compute each other's batches, which takes a real model and its data.
    const isBuiltIn = protocol === 'btard'
    const swarm = initSwarm(
      { n: trainers, f: 0, agreement: { protocol, rule: 'average' }, training: { steps } },
      // Vectors are pulled, like those of a real size.
      { limits: { inlineBytes: 1024 }, evaluation: { everySteps: 0 } },
      isBuiltIn
        ? { training: { learningRate: { rate: 1 } } }
        : { model: center.length, training: { momentum: 0 } },
    )
    const roles = [...swarm.roles.servers, ...Array(trainers).fill(swarm.roles.trainer)]
    const directory = await temporaryDirectory()
    const invitation = Promise.withResolvers<SwarmOrigin>()
    const reports = await Promise.all(
      roles.map(async (_, i) =>
        runDaemon({
          ...{ listen: ['/ip4/127.0.0.1/tcp/0'], rules: { threads: 1 }, outsideProof: true, signal },
          data: join(directory, `${i}`),
          origin: i === 0 ? { kind: 'found', swarm } : await invitation.promise,
          learner: isBuiltIn ? undefined : newLearner(),
          onRunning: (status) => invitation.resolve({ kind: 'join', address: status().addresses[0] ?? '' }),
        }),
      ),
    )

    assert.deepEqual(reports.map(({ role }) => role).sort(), roles.sort())
    for (const report of reports) {
      const { role, failure, evaluation } = report
      assert.equal(failure, undefined, role)
      assertNoFaults(report)
      if (evaluation === undefined) continue
      const { step, accuracy, loss } = evaluation
      assert.equal(step, steps)
      // Guessing gets 0.1 of the digits right.
      assert.ok(
        isBuiltIn ? Number(accuracy) > 0.2 : (loss ?? firstLoss) < firstLoss / 2,
        `a ${role}: ${accuracy}, ${loss}`,
      )
    }
    assert.ok(reports.some(({ evaluation }) => evaluation !== undefined))
  })
