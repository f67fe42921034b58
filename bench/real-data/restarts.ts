/**
 * Four real daemons train an MLP of a million parameters on Fashion-MNIST, with the settings of `medoid init`. All are
 * stopped once, one loses every file but its key, and two are killed. An undisturbed run with as many completed rounds
 * follows. Needs a build.
 *
 *     npx node bench/real-data/restarts.ts FOLDER [--seeds 11,12,13] [--cli bin/medoid.js] [--set SETTING=VALUE]... [--half]
 *
 * `--half` adds an undisturbed run of half the rounds, which shows what lost training would cost. The exit code is 1 if
 * the faults cost more than 0.005 of the accuracy, and more than the range of the undisturbed runs.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { setFlags } from '../../test/harness/medoid-process.ts'
import { RestartableSwarm } from '../../test/harness/restartable-swarm.ts'
import { describeSeeds, inTemporaryFolder } from './run.ts'

const { values, positionals } = parseArgs({
  options: {
    seeds: { type: 'string', default: '11,12,13' },
    cli: { type: 'string', default: join(import.meta.dirname, '../../bin/medoid.js') },
    set: { type: 'string', multiple: true, default: [] },
    half: { type: 'boolean', default: false },
  },
  allowPositionals: true,
})
const [source] = positionals
if (source === undefined) throw new Error('Name the folder with the four .gz files of Fashion-MNIST.')

const task = ['task.data=own', 'task.split=dirichlet', 'task.alpha=0.5', 'model=mlp:hidden=1300']
const options = ['--backend', 'cpu', '--threads', '1', '--no-baseline', '--no-own', '--no-calibration']
/** A daemon reads all images at every start, which would take most of the time with all 60,000. */
const trainingImages = 12_000
const plannedRounds = 32
const tolerance = 0.005
/** f + 1 */
const witnesses = 2

interface Outcome {
  /** The mean of the members' accuracies on the 10,000 test images. */
  readonly accuracy: number
  /** The rounds that the swarm has completed, without those that it has reported as lost. */
  readonly rounds: number
}

const mean = (figures: readonly number[]): number =>
  figures.reduce((sum, figure) => sum + figure, 0) / figures.length

/** Unpacks the test set, and the first images of the training set. */
async function writeSubset(from: string, to: string): Promise<void> {
  const kinds = [
    { name: 'images-idx3-ubyte', headerBytes: 16, sampleBytes: 28 * 28 },
    { name: 'labels-idx1-ubyte', headerBytes: 8, sampleBytes: 1 },
  ]
  const unpack = async (file: string) => gunzipSync(await readFile(join(from, `${file}.gz`)))
  for (const { name, headerBytes, sampleBytes } of kinds) {
    await writeFile(join(to, `t10k-${name}`), await unpack(`t10k-${name}`))
    const subset = (await unpack(`train-${name}`)).subarray(0, headerBytes + trainingImages * sampleBytes)
    // The number of samples follows the magic number.
    subset.writeUInt32BE(trainingImages, 4)
    await writeFile(join(to, `train-${name}`), subset)
  }
}

/** Each fault waits until the swarm has recovered from the one before. */
async function disturb(swarm: RestartableSwarm): Promise<void> {
  await swarm.untilAllTrain(5)
  await swarm.stop(swarm.members, 'SIGINT')
  swarm.restart(swarm.members)

  await swarm.untilAllTrain(9)
  await swarm.stop([3], 'SIGKILL')
  await swarm.rejoinWithOnlyKey(3)

  await swarm.untilAllTrain(21)
  await swarm.stop([1, 2], 'SIGKILL')
  swarm.restart([1, 2])
  await swarm.untilAllTrain()
}

function train(dataset: string, seed: number, rounds: number, faults?: typeof disturb): Promise<Outcome> {
  return inTemporaryFolder(async (directory) => {
    const init = setFlags([...task, ...values.set, `seed=${seed}`, `training.steps=${rounds}`])
    const up = ['--dataset', dataset, ...options]
    await using swarm = new RestartableSwarm({ directory, cli: resolve(values.cli), n: 4, init, up })
    await swarm.found()
    await faults?.(swarm)
    const reports = await swarm.finish()
    return {
      accuracy: mean(reports.map(({ evaluation }) => evaluation?.accuracy ?? Number.NaN)),
      rounds: swarm.completedRounds(witnesses).filter((round) => !swarm.isReportedLost(round)).length,
    }
  })
}

await using dataset = await makeTemporaryDirectory('medoid-images-')
await writeSubset(source, dataset.path)
const accuracies = { disturbed: [] as number[], undisturbed: [] as number[] }
for (const seed of values.seeds.split(',').map(Number)) {
  const { accuracy, rounds } = await train(dataset.path, seed, plannedRounds, disturb)
  console.log(`seed ${seed}, with faults: ${accuracy.toFixed(4)} after ${rounds} of ${plannedRounds} rounds`)
  const undisturbed = await train(dataset.path, seed, rounds)
  console.log(
    `seed ${seed}, undisturbed: ${undisturbed.accuracy.toFixed(4)} after ${undisturbed.rounds} rounds`,
  )
  accuracies.disturbed.push(accuracy)
  accuracies.undisturbed.push(undisturbed.accuracy)
  if (values.half) {
    const half = await train(dataset.path, seed, Math.round(rounds / 2))
    console.log(`seed ${seed}, undisturbed: ${half.accuracy.toFixed(4)} after ${half.rounds} rounds`)
  }
}
const cost = mean(accuracies.undisturbed) - mean(accuracies.disturbed)
const range = Math.max(...accuracies.undisturbed) - Math.min(...accuracies.undisturbed)
console.log(`with faults: ${describeSeeds(accuracies.disturbed)}`)
console.log(`undisturbed: ${describeSeeds(accuracies.undisturbed)}`)
console.log(`the faults cost ${cost.toFixed(4)}; the undisturbed runs have a range of ${range.toFixed(4)}`)
process.exitCode = cost <= Math.max(tolerance, range) ? 0 : 1
