/**
 * A swarm that trains a neural network on tables, in one program: three peers learn from their own CSV files, and a fourth
 * one attacks them.
 *
 *     npx node examples/own-model.ts
 *
 * For a model of your own, export it from PyTorch, look at it with `medoid model model.onnx`, and write its path in the
 * place of `table:hidden=16`. Usually each peer runs on its own machine. The founder gives the others its address.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { resolveSwarm, runDaemon, type SwarmOrigin, startLearner } from 'medoid'
import { parseAttack } from 'medoid/protocol'

const directory = await mkdtemp(join(tmpdir(), 'medoid-own-model-'))
const peers = [0, 1, 2, 3]
const attacker = 3

/** Points in a square, and whether both coordinates have the same sign: a single layer cannot learn that. */
async function writeTable(file: string): Promise<void> {
  const points = Array.from({ length: 500 }, () => [2 * Math.random() - 1, 2 * Math.random() - 1] as const)
  const rows = points.map(([x, y]) => `${x},${y},${x * y > 0 ? 'same' : 'other'}`)
  await writeFile(file, ['x,y,signs', ...rows].join('\n'))
}

const startPeerLearner = async (peer: number) => {
  const source = join(directory, `points-${peer}.csv`)
  await writeTable(source)
  return startLearner({
    model: 'table:hidden=16',
    data: {
      source,
      samples: { kind: 'table', target: 'signs', classes: ['same', 'other'], normalise: 'none' },
    },
    seed: 1,
    batch: 32,
    schedule: { kind: 'cosine', rate: 0.5, steps: 80 },
  })
}
const learners = await Promise.all(peers.map(startPeerLearner))

const swarm = resolveSwarm({
  n: 4,
  f: 1,
  // The number of parameters of the learner.
  model: learners[0]?.dimension ?? 0,
  training: { steps: 80, momentum: 0.9 },
  synchrony: { late: 0 },
})
const address = Promise.withResolvers<string>()
const run = (peer: number, origin: SwarmOrigin) =>
  runDaemon({
    data: join(directory, `peer-${peer}`),
    origin,
    learner: learners[peer],
    listen: ['/ip4/127.0.0.1/tcp/0'],
    ...(peer === attacker && { attack: { kind: parseAttack('sign-flip:scale=10'), colluders: [] } }),
    onRunning: (status) => address.resolve(status().addresses[0] ?? ''),
  })

const founder = run(0, { kind: 'found', swarm })
const joiners = peers
  .slice(1)
  .map(async (peer) => run(peer, { kind: 'join', address: await address.promise }))
await Promise.all([founder, ...joiners])
for (const [peer, learner] of learners.entries()) {
  const { accuracy } = await learner.evaluate()
  if (peer !== attacker)
    console.log(`peer ${peer}: ${(100 * accuracy).toFixed(0)} % of its own test samples are right`)
  await learner.close()
}
await rm(directory, { recursive: true })
