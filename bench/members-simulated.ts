/**
 * What one member's round of robust local steps costs in swarms that are too large for one machine.
 *
 *     npx node bench/members-simulated.ts [MEMBERS ...]
 *
 * One member runs the protocol and the rule in the simulator, on vectors of the built-in MLP's size. The others replay
 * the updates of a recorded swarm of eight. The figures leave out training, sockets, ciphers and signatures.
 */

import { runSimulatedSwarm } from '../src/lab/runs/simulated-swarm.ts'
import { memberName, simLimits, simulate } from '../src/lab/simulator/world.ts'
import { synchronousWait } from '../src/messaging/exchange.ts'
import type { Tag } from '../src/messaging/mesh.ts'
import { wrapMesh } from '../src/messaging/wrap-mesh.ts'
import type { Learner } from '../src/model/learner.ts'
import { quadraticLearner } from '../src/model/quadratic-learner.ts'
import type { Protocol } from '../src/protocols/protocol.ts'
import { newSwarm } from '../src/settings/init/new-swarm.ts'
import { alignColumns } from '../src/util/format.ts'
import { seededRandom } from '../src/util/prng.ts'

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [8, 32, 100, 256]
const recordedMembers = 8
const warmUp = 2
const rounds = 5

/** The replayed members send nothing but updates, so they cannot commit. */
const settings = ['agreement.protocol=local-steps:local=1', 'agreement.commitReveal=false']

const swarmOf = (n: number) => newSwarm([`n=${n}`, `f=${Math.floor((n - 1) / 4)}`, ...settings])

function learnerOf(member: number, dimension: number): Learner {
  const random = seededRandom(1, 'center', member)
  const center = Float32Array.from({ length: dimension }, () => random.normal())
  return quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.2 } })
}

/** Returns the updates of each member of a small swarm, in the order of the rounds. */
async function record(): Promise<(readonly [Tag, Uint8Array])[][]> {
  const { protocol, plan } = swarmOf(recordedMembers)
  const updates: (readonly [Tag, Uint8Array])[][] = []
  const run: Protocol['run'] = (mesh, learner, options) => {
    const own: (readonly [Tag, Uint8Array])[] = []
    updates.push(own)
    const recording = wrapMesh(mesh, {
      publish(tag, payload, options) {
        own.push([tag, payload.slice()])
        return mesh.publish(tag, payload, options)
      },
    })
    return protocol.run(recording, learner, options)
  }
  const { n, f, rule, modelRule, serverOptimiser, dimension } = plan
  const learner = (member: number) => learnerOf(member, dimension)
  await runSimulatedSwarm({
    seed: 1,
    n,
    f,
    rule,
    modelRule,
    serverOptimiser,
    steps: warmUp + rounds,
    protocol: { ...protocol, run },
    learner,
    measure: 'nothing',
  })
  return updates
}

async function measure(n: number, updates: Awaited<ReturnType<typeof record>>): Promise<string[]> {
  const { protocol, plan, window } = swarmOf(n)
  const describe = protocol.describe(
    plan,
    Array.from({ length: n }, (_, i) => ({ peer: memberName(i, n), role: 'peer' })),
  )
  const { clock, meshes } = simulate({
    n,
    seed: 1,
    describe: () => describe,
    limits: { ...simLimits, window },
    forwards: () => false,
    zeroCopy: (member) => member > 0,
  })
  const [mesh, ...others] = meshes
  if (mesh === undefined) throw new Error('a swarm needs a member')
  const replay = async (step: number) => {
    for (const [i, other] of others.entries()) {
      const update = updates[i % recordedMembers]?.[step - 1]
      if (update === undefined) throw new Error(`no update was recorded in round ${step}`)
      other.advance(step)
      await other.publish(...update, { to: [mesh.self] })
    }
  }
  const train = async () => {
    const wait = synchronousWait({ deadlineMs: 1000, missLimit: 2 }, { f: plan.f, canAdapt: false })
    const options = {
      ...plan,
      steps: warmUp + rounds + 1,
      window,
      wait,
      signal: new AbortController().signal,
    }
    let start = process.cpuUsage()
    await replay(1)
    for await (const { step, gradient } of protocol.run(mesh, learnerOf(0, plan.dimension), options)) {
      if (gradient?.received.length !== n) throw new Error(`round ${step} lacks updates`)
      if (step === warmUp) start = process.cpuUsage()
      if (step === warmUp + rounds) break
      await replay(step + 1)
    }
    return process.cpuUsage(start)
  }
  const { user, system } = await clock.until(train())
  const roundMs = (user + system) / 1000 / rounds
  const sentBytes = protocol.cost(plan, 2).bytes / n
  return [
    `${n}`,
    roundMs.toFixed(0),
    (roundMs / n).toFixed(2),
    (sentBytes / 1e6).toFixed(2),
    (process.memoryUsage.rss() / 1e6).toFixed(0),
  ]
}

const updates = await record()
const rows = [['members', 'round, CPU ms', 'for each member', 'payload sent, MB', 'RSS, MB']]
for (const n of sizes) rows.push(await measure(n, updates))
console.log(alignColumns(rows).join('\n'))
