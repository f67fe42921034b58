/** Under a server optimiser, honest members whose models differ must come together again. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StepReport } from '../../../../../src/agreement/step-report.ts'
import { constant } from '../../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { matchesTag } from '../../../../../src/messaging/tag.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { updateTags } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import {
  encodeUpdate,
  positionAt,
  updateFormatOf,
  withSize,
  withTrainedNorm,
} from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'
import { distance } from '../../../../../src/protocols/vectors.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'
import { loadBytes } from '../../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'
import { type Attacker, type ProtocolSwarm, planOf, runProtocol } from '../../protocol-swarm.ts'

const dimension = 500

/** Training hardly pulls the models together, because its rate is small. Updates have a norm of about 0.5. */
const swarmOf = (optimiser: string): ProtocolSwarm => ({
  ...{ protocol: 'local-steps:local=1', n: 4, f: 1, steps: 30, dimension, rule: 'lenient>clamp' },
  ...{ rate: 0.01, noise: 2, latency: constant(5) },
  options: { serverOptimiser: parseServerOptimiser(optimiser) },
})

const modelIn = (report: StepReport | undefined) => report?.parameters ?? assert.fail()

function digestsOf(report: StepReport | undefined): string {
  const vectors = [bytesOf(modelIn(report)), ...(report?.optimiserState?.vectors ?? [])]
  return vectors.map((vector) => toHex(sha256(loadBytes(vector)))).join()
}

/** Returns the rounds after which the members' models or states differ in any bit. */
async function roundsApart(optimiser: string, lateStep: number): Promise<number[]> {
  const delaying = (mesh: Mesh) =>
    wrapMesh(mesh, {
      async publish(tag, payload, options) {
        if (!matchesTag({ ...updateTags, step: lateStep }, tag)) return mesh.publish(tag, payload, options)
        // The others pass the update on, but too late for the first member's deadline.
        await mesh.clock.sleep(193)
        await mesh.publish(tag, payload, { to: [1, 2, 3].map((member) => memberName(member)) })
      },
    })
  const { reports } = await runProtocol({
    ...swarmOf(optimiser),
    attackers: new Map([[3, { mesh: delaying }]]),
  })
  const honest = reports.slice(0, 3)
  assert.deepEqual(
    honest.map((own) => own[lateStep - 1]?.gradient?.missing.length),
    [1, 0, 0],
  )
  const rounds = Array.from({ length: 30 }, (_, i) => i + 1)
  return rounds.filter((round) => new Set(honest.map((own) => digestsOf(own[round - 1]))).size > 1)
}

test('after a late update, Nesterov momentum gives equal bits again within a few rounds', async () => {
  const apart = await roundsApart('nesterov:momentum=0.6', 5)
  assert.ok(apart[0] === 5 && Math.max(...apart) < 16, `${apart}`)
})

test('a difference from the rounds with a falling rate ends in the closing agreement', async () =>
  assert.deepEqual(await roundsApart('nesterov:momentum=0.6', 26), [26, 27, 28, 29]))

test('under FedAdam, the agreement after each round removes the difference at once', async () =>
  assert.deepEqual(await roundsApart('adam:epsilon=1e-9', 5), []))

test('a member that has missed rounds regains its momentum, also if all updates point the same way', async () => {
  let trainings = 0
  const { reports } = await runProtocol({
    ...{ ...swarmOf('nesterov:momentum=0.6'), steps: 50, rate: 0.001, noise: 0.1 },
    workMs: (member) => () => (member === 0 && ++trainings === 10 ? 1000 : 100),
  })
  const [slow = [], other = []] = reports
  assert.ok(slow.length < 49)
  const [own, usual] = [slow, other].map((rounds) => rounds.find(({ step }) => step === 22))
  assert.ok(own?.optimiserState !== undefined)
  // The lead has a norm of about 0.03.
  assert.ok(distance(modelIn(own), modelIn(usual)) < 0.01)
})

/** Sends the first member the model of the second, and the others that of the first. It claims a huge size and norm. */
function swapping(swarm: ProtocolSwarm, modelOf: (member: number) => Promise<Float32Array>): Attacker {
  const format = updateFormatOf(4, { ...planOf(swarm), ...swarm.options })
  const positions = [0, 1, 2].map(() => positionAt(new Float32Array(dimension)))
  const mesh = (mesh: Mesh) =>
    wrapMesh(mesh, {
      async publish(tag, payload, options) {
        if (!matchesTag(updateTags, tag)) return mesh.publish(tag, payload, options)
        await mesh.publish(tag, payload, { to: [mesh.self] })
        await mesh.clock.sleep(50)
        for (const [member, position] of positions.entries()) {
          const forged = encodeUpdate(position, await modelOf(member === 0 ? 1 : 0), format) ?? assert.fail()
          positions[member] = forged.moved
          const claiming = withSize(withTrainedNorm(forged.payload, 1e30, format), 1e6, format)
          await mesh.publish(tag, claiming, { to: [memberName(member)] })
        }
      },
    })
  return { mesh }
}

test('an attacker that pulls two groups towards each other cannot make momentum drive them apart', async () => {
  const swarm = { ...swarmOf('nesterov:momentum=0.6'), steps: 40 }
  const readers: (() => Promise<Float32Array>)[] = []
  const { reports } = await runProtocol({
    ...swarm,
    attackers: new Map([[3, swapping(swarm, (member) => readers[member]?.() ?? assert.fail())]]),
    honestLearner(learner) {
      readers.push(() => learner.parameters())
      return { ...learner, size: () => 100 }
    },
  })
  const [first = [], second = []] = reports
  const gaps = first.map((report, i) => distance(modelIn(report), modelIn(second[i])))
  assert.ok(Math.max(...gaps) > 0.5 && Math.max(...gaps) < 2, `${gaps}`)
  assert.equal(gaps.at(-1), 0)
})
