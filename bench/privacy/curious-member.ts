/**
 * What a curious member reads from one other member's updates, without privacy and with it.
 *
 *     npx node bench/privacy/curious-member.ts [SEED]
 *
 * The victim is medoid's own learner, with the settings of `medoid init`. The curious member sees only the decoded
 * updates. Every round starts from the first model, as if the other members held it still. The noise has no seed, so
 * the private columns differ from run to run.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { trainingOptions } from '../../src/daemon/learner/open-learner.ts'
import { mnistSettings } from '../../src/data/data-settings.ts'
import { partitionDataset } from '../../src/data/sampling/partition.ts'
import { maxExactParameters } from '../../src/gar/kernels/quantisation.ts'
import { observePositions } from '../../src/lab/audit/observe.ts'
import { correlation } from '../../src/lab/audit/statistics.ts'
import { createLearner } from '../../src/model/create/create-learner.ts'
import type { LearnerData } from '../../src/model/learner-options.ts'
import { openSamples } from '../../src/model/training/open-training.ts'
import { calibrateNoise } from '../../src/privacy/accountant.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'
import { privacyTarget } from '../../src/settings/swarm-file/private-swarm.ts'
import { seededRandom } from '../../src/util/prng.ts'

const seed = Number(process.argv[2] ?? 1)
const random = seededRandom(seed, 'curious member')
const records = 2000
const round = { local: 10, bits: 4 } as const
const travelsExactly = ({ length }: Float32Array) => length <= maxExactParameters
const range = (length: number) => Array.from({ length }, (_, i) => i)

/** Opens the learner of a member, as a daemon does. Without `epsilon`, the swarm is not private. */
async function openVictim(model: string, data: LearnerData, epsilon: number | undefined) {
  const swarm = newSwarm([`seed=${seed}`, ...(epsilon ? [`privacy.epsilon=${epsilon}`] : [])], records)
  const { privacy, training } = swarm.settings
  const target = privacyTarget(swarm)
  const learner = await createLearner({
    ...trainingOptions(swarm),
    model,
    data,
    backend: 'cpu',
    momentum: training.momentum,
    privacy: target && privacy && { ...privacy, ...calibrateNoise(target), heldOutKey: 'example' },
  })
  const batch = privacy ? privacy.sampling * records : training.batch
  return { learner, rounds: training.steps, batch }
}

// A made-up hospital. Of 200 rare diagnoses, each of the first 100 has one patient, and the others have none.
const diagnoses = range(200).map((i) => `rare-${100 + i}`)
const died = range(records).map(() => random.below(2))
const rows = died.map(
  (y, i) => `${60 + 8 * y + 12 * random.normal()},${i < 100 ? diagnoses[i] : 'common'},${y}`,
)

/** Only a patient with a diagnosis moves its two weights, and the direction is that patient's outcome. */
async function readDiagnoses(source: string, epsilon: number | undefined) {
  const samples: LearnerData['samples'] = {
    kind: 'table',
    target: 'died',
    classes: ['0', '1'],
    holdout: 0,
    encoding: 'one-hot',
    scales: { age: [60, 15] },
    levels: { diagnosis: ['common', ...diagnoses] },
  }
  const { learner, rounds } = await openVictim('table:layers=0', { source, samples }, epsilon)
  const first = await learner.parameters()
  const moved = new Float64Array(first.length)
  for await (const position of observePositions(learner, {
    ...round,
    rounds,
    isExact: travelsExactly(first),
  }))
    for (const [i, x] of position.entries()) moved[i] = (moved[i] ?? 0) + x - (first[i] ?? 0)
  const width = learner.summary.layout[0]?.shape[1] ?? 0
  await learner.close()
  const towardsDeath = diagnoses.map(
    (_, i) => (moved[2 * width - 200 + i] ?? 0) - (moved[width - 200 + i] ?? 0),
  )
  const present = towardsDeath.slice(0, 100)
  const loudestAbsent = Math.max(...towardsDeath.slice(100).map(Math.abs))
  const [dead, alive] = [present.filter((_, i) => died[i]), present.filter((_, i) => !died[i])]
  const ordered = dead.flatMap((a) => alive.map((b) => (1 + Math.sign(a - b)) / 2))
  return {
    'diagnoses of one patient, found without a false alarm, of 100': present.filter(
      (x) => Math.abs(x) > loudestAbsent,
    ).length,
    "that patient's outcome, AUC": Number((ordered.reduce((a, b) => a + b) / ordered.length).toFixed(2)),
  }
}

const pixels = 784
const units = 100
const share = { source: 'mnist', split: { kind: 'iid' }, members: 60_000 / records, index: 0 } as const
const mnist = await openSamples({ source: 'mnist', samples: mnistSettings })
const [ownRows = []] = await partitionDataset(mnist.train, share.split, {
  seed,
  members: share.members,
  atLeast: 1,
})
const rowsOf = (all: Float32Array, count: number) =>
  range(count).map((i) => all.subarray(i * pixels, (i + 1) * pixels))
const picturesOf = async (set: typeof mnist.train, indices: ArrayLike<number>) =>
  rowsOf((await set.read(indices)).inputs[0]?.data as Float32Array, indices.length)
const victimPictures = await picturesOf(mnist.train, ownRows)
const publicPictures = await picturesOf(mnist.test, range(4000))
await mnist.close()

// Each hidden unit gets large random weights, which a round hardly changes.
const traps = range(units).map(() => {
  const weights = Float32Array.from({ length: pixels }, () => 0.3 * random.normal())
  const inputs = publicPictures.map((picture) =>
    picture.reduce((sum, x, i) => sum + x * (weights[i] as number), 0),
  )
  return { weights, inputs: inputs.sort((a, b) => b - a) }
})

/**
 * The founder sets the bias of each hidden unit so that about one picture of a round activates it. The change of the
 * unit's weights is then a multiple of that picture (Boenisch et al., "When the curious abandon honesty", 2021).
 */
async function readPictures(epsilon: number | undefined) {
  const { learner, batch } = await openVictim('mlp', share, epsilon)
  const rigged = await learner.parameters()
  for (const [unit, { weights, inputs }] of traps.entries()) {
    rigged.set(weights, unit * pixels)
    rigged[units * pixels + unit] = -(inputs[Math.floor(inputs.length / (batch * round.local))] ?? 0)
  }
  await learner.load(rigged)
  const recovered = new Set<Float32Array>()
  for await (const position of observePositions(learner, {
    ...round,
    rounds: 1,
    isExact: travelsExactly(rigged),
  }))
    for (const guess of rowsOf(
      position.map((x, i) => x - (rigged[i] as number)),
      units,
    )) {
      const match = victimPictures.find((picture) => Math.abs(correlation(guess, picture)) > 0.98)
      if (match) recovered.add(match)
    }
  await learner.close()
  return { 'pictures that a rigged first model recovers in round 1': recovered.size }
}

const folder = await mkdtemp(join(tmpdir(), 'medoid-curious-'))
const table: Record<string, Record<string, number>> = {}
try {
  const file = join(folder, 'patients.csv')
  await writeFile(file, ['age,diagnosis,died', ...rows].join('\n'))
  for (const epsilon of [undefined, 8, 3]) {
    const read = { ...(await readDiagnoses(file, epsilon)), ...(await readPictures(epsilon)) }
    for (const [what, figure] of Object.entries(read))
      table[what] = { ...table[what], [epsilon ? `epsilon ${epsilon}` : 'no privacy']: figure }
  }
} finally {
  await rm(folder, { recursive: true })
}
console.table(table)
