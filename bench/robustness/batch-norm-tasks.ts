/** The tasks whose networks have BatchNorm. */
import type { Task } from './task.ts'
import { type TrainerOptions, TrainerTask } from './trainer-task.ts'

type Variants = Readonly<Record<string, TrainerOptions>>

const withFlags = (options: TrainerOptions, flags: TrainerOptions['flags']): TrainerOptions => ({
  ...options,
  flags: { ...options.flags, ...flags },
})

/** Adds `NAME-frozen`, with `freeze_batch_norm` after half of the rounds. */
const withFreezing = (name: string, options: TrainerOptions): Variants => ({
  [name]: options,
  [`${name}-frozen`]: withFlags(options, { freeze: Math.ceil(options.rounds / 2) }),
})

/** Also adds `NAME-0.1` for Dirichlet 0.1, and `NAME-scanners`, whose sites differ in their images but hardly in classes. */
function amongFive(name: string, options: TrainerOptions): Variants {
  const five = { ...options, n: 5, f: 1 }
  return {
    ...withFreezing(name, five),
    [`${name}-0.1`]: withFlags(five, { alpha: 0.1 }),
    [`${name}-scanners`]: withFlags(five, { alpha: 100, scanners: five.n - five.f }),
  }
}

const clothes = { network: 'clothes', folder: 'fashion-mnist', n: 7, f: 2, rounds: 20, scoredEvery: 10 }
const residual = { ...clothes, network: 'residual' }
const resnet = {
  ...clothes,
  network: 'resnet',
  flags: { samples: 800 },
  imports: ['torchvision', 'huggingface_hub.file_download'],
}

const variants: Variants = {
  ...amongFive('five-scripts', clothes),
  ...amongFive('residual', residual),
  ...amongFive('stack', { ...clothes, network: 'stack' }),
  ...amongFive('five-resnet', resnet),
  ...withFreezing('clothes', clothes),
  ...withFreezing('seven-residual', residual),
  ...withFreezing('resnet', resnet),
  'whole-resnet': { ...clothes, network: 'whole-resnet', imports: resnet.imports, n: 5, f: 1, rounds: 8 },
  'resnet-frozen-0': withFlags(resnet, { freeze: 0 }),
  'resnet-long-frozen': withFlags({ ...resnet, rounds: 40 }, { freeze: 10 }),
  ...withFreezing('satellite', { network: 'satellite', folder: 'satellite', n: 7, f: 2, rounds: 20 }),
}

/** Each variant comes with the plain loss, and as `NAME-balanced` with `medoid.balanced_loss`. */
export const batchNormTasks: Readonly<Record<string, Task>> = Object.fromEntries(
  Object.entries(variants).flatMap(([name, options]) => [
    [name, new TrainerTask(options)],
    [`${name}-balanced`, new TrainerTask({ ...options, balanced: true })],
  ]),
)
