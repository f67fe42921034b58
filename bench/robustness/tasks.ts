/** The tasks. bench/results/README.md says where the data of the published ones come from. */
import { join } from 'node:path'
import { mnistDirectory } from '../../src/data/mnist.ts'
import { heartRows, writeLetters, writeSite } from '../real-data/rows.ts'
import { writeScannerSites } from '../real-data/scanners.ts'
import { writeSmallImages } from '../real-data/small-images.ts'
import { batchNormTasks } from './batch-norm-tasks.ts'
import { type BuiltInOptions, BuiltInTask } from './built-in-task.ts'
import { absentForFirstSite } from './feigned-outage.ts'
import { type ScriptOptions, ScriptTask } from './script-task.ts'
import type { Task } from './task.ts'
import { TrainerTask } from './trainer-task.ts'

const table = ['model=table', 'data.kind=table', 'data.target=outcome']

/** A round computes for a minute, and for six at one honest site. */
export const unequalSpeeds = { workMs: 30_000, slow: [{ members: [4], workMs: 180_000 }] }

/** Seven sites share Fashion-MNIST. Each class is divided by a draw from Dirichlet(alpha). */
function fashion(alpha: number): Task {
  return new BuiltInTask({
    set: ['n=7', 'f=2'],
    split: { split: 'dirichlet', alpha },
    speeds: unequalSpeeds,
    prepare: async (data) => ({ data: join(data, 'fashion-mnist') }),
  })
}

const writeSmallFashion = (data: string, scratch: string) =>
  writeSmallImages(join(data, 'fashion-mnist'), join(scratch, 'small'))

/** A small network on a small copy of Fashion-MNIST, which is cheap enough for many seeds and attacks. */
function small(set: readonly string[], options: Partial<BuiltInOptions>): Task {
  return new BuiltInTask({
    set: ['model=mlp:hidden=24', 'data.height=14', 'data.width=14', ...set],
    prepare: async (data, scratch) => ({ data: await writeSmallFashion(data, scratch) }),
    ...options,
  })
}

const dirichlet = (alpha: number) => ({ split: { split: 'dirichlet', alpha } }) as const
const seven = ['n=7', 'f=2']

/** Most scripts draw uniform batches. These make updates differ more than the balanced batches of `init`. */
const likeScript = ['training.steps=20', 'training.learningRate.rate=0.5', 'training.batches=uniform']

const smallTasks = {
  'five-sites': small(['n=5', 'f=1'], dirichlet(0.1)),
  'five-mild': small(['n=5', 'f=1'], dirichlet(0.5)),
  'nine-sites': small(['n=9', 'f=2'], dirichlet(0.1)),
  'seven-sites': small(seven, dirichlet(0.1)),
  'mild-skew': small(seven, dirichlet(0.5)),
  'slow-site': small(seven, {
    ...dirichlet(0.1),
    speeds: unequalSpeeds,
    // In round 3, the link between the slow site and another honest one breaks for a second.
    network: { partitions: [{ fromMs: 900_000, untilMs: 901_000, sides: [[4], [0]] }] },
  }),
  'small-scanners': small(seven, {
    prepare: async (data, scratch) => ({
      datasets: await writeScannerSites(await writeSmallFashion(data, scratch), scratch, 5),
    }),
  }),
  sizes: small(['n=4', 'f=1', ...likeScript], {
    split: { split: 'sizes', sizes: [3000, 1500, 700, 1500], alpha: 0.3 },
  }),
  shards: small([...seven, ...likeScript], { split: { split: 'shards', shards: 4 }, offline: 1 }),
  outage: small([...seven, ...likeScript], { ...dirichlet(0.2), offline: 2 }),
  'feigned-outage': small([...seven, ...likeScript], {
    ...dirichlet(0.2),
    extendAttack: absentForFirstSite,
    // With equal latencies, an attacker's own message arrives before the copies that others forward.
    network: { latency: 'constant' },
  }),
}

/** All sites have all classes of Fashion-MNIST, and each distorts its images in its own way. */
const scanners = new BuiltInTask({
  set: ['n=7', 'f=2'],
  async prepare(data, scratch, isPooled) {
    if (isPooled) throw new Error('The task scanners has no pooled data. Leave out the method pooled.')
    return { datasets: await writeScannerSites(join(data, 'fashion-mnist'), scratch, 5) }
  },
})

/** Budapest attacks, because its attacks do the most harm. */
const hospitals = new BuiltInTask({
  set: ['n=4', 'f=1', ...table],
  async prepare(data, scratch, isPooled) {
    const rows = await heartRows(join(data, 'heart'))
    const datasets = ['cleveland', 'switzerland', 'va', 'hungarian'].map((name) =>
      writeSite(
        join(scratch, name),
        rows.filter(({ site, isTest }) => site === name || (isPooled && !isTest)),
      ),
    )
    return { datasets: await Promise.all(datasets) }
  },
})

/** UCI Letter Recognition (Frey and Slate, 1991). */
const letters = new BuiltInTask({
  set: ['n=7', 'f=2', ...table],
  split: { split: 'dirichlet', alpha: 0.3 },
  async prepare(data, scratch) {
    const file = join(data, 'letters', 'letter-recognition.data')
    return { data: await writeLetters(file, join(scratch, 'all')) }
  },
})

/** As many sites as the FeTS study had. Five of them may attack. */
const consortium = (folder: string) =>
  new ScriptTask({ module: 'consortium', folder, n: 71, f: 5, derivesF: true, rounds: 20 })

/** Returns a classifying script twice: with the plain loss, and as `NAME-balanced` with `medoid.balanced_loss`. */
const withBothLosses = (name: string, options: ScriptOptions) => ({
  [name]: new ScriptTask(options),
  [`${name}-balanced`]: new ScriptTask({ ...options, balanced: true }),
})

const smallImages = { folder: 'fashion-mnist', rounds: 20, scoredEvery: 10 }

const amongFive = { ...smallImages, n: 5, f: 1 }
const unlabelled = { ...amongFive, script: 'train_unlabelled.py' }

const mnist = (...set: string[]) =>
  new BuiltInTask({
    set: ['n=5', 'f=1', 'training.steps=100', ...set],
    ...dirichlet(0.1),
    prepare: async () => ({ data: mnistDirectory() }),
  })

/** One model of each common kind, without BatchNorm. All are large enough for quantised gradients. */
const kindsOfModels = {
  vit: new TrainerTask({ ...amongFive, network: 'vit' }),
  lstm: new TrainerTask({ ...amongFive, network: 'lstm' }),
  'group-norm': new TrainerTask({ ...amongFive, network: 'group-norm' }),
  autoencoder: new TrainerTask({ ...unlabelled, network: 'autoencoder' }),
  gpt: new TrainerTask({ ...unlabelled, network: 'gpt', folder: 'banking' }),
  tfjs: new TrainerTask({ ...amongFive, script: 'train-tfjs.ts', network: 'dense' }),
  mnist: mnist(),
  'mnist-adam': mnist('training.optimiser.kind=adam'),
}

export const tasks: Readonly<Record<string, Task>> = {
  fashion: fashion(0.1),
  ...smallTasks,
  hospitals,
  movielens: new ScriptTask({ module: 'ratings', folder: 'movielens', n: 5, f: 1, rounds: 20 }),
  ...withBothLosses('words', { module: 'embeddings', folder: 'banking', n: 5, f: 1, rounds: 20 }),
  ...withBothLosses('bert', { module: 'pretrained', folder: 'banking', n: 7, f: 2, rounds: 12 }),
  'least-squares': new ScriptTask({ module: 'least_squares', folder: 'banking', n: 5, f: 1, rounds: 10 }),
  letters,
  ...batchNormTasks,
  ...kindsOfModels,
  ...withBothLosses('sizes-script', { ...smallImages, module: 'sizes', n: 4, f: 1 }),
  ...withBothLosses('cifar', { module: 'cifar', folder: 'cifar', n: 7, f: 2, rounds: 20 }),
  ...withBothLosses('landmine', { module: 'landmine', folder: 'landmine', n: 29, f: 5, rounds: 20 }),
  'fashion-0.5': fashion(0.5),
  'fashion-2': fashion(2),
  scanners,
  'letters-71': consortium('letters'),
  'satellite-71': consortium('satellite'),
}

export function taskNamed(name: string): Task {
  if (!Object.hasOwn(tasks, name))
    throw new Error(`There is no task "${name}". Choose from ${Object.keys(tasks).join(', ')}.`)
  return tasks[name] as Task
}

/** The tasks of the mean harm. `letters` and `satellite` are held out: they must play no part in a choice of defaults. */
export const mainTasks = ['fashion', 'hospitals', 'movielens', 'words', 'bert', 'letters', 'satellite']
