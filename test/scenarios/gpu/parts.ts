/** The parts of the GPU check. Each says what it needs, and then either returns its findings or throws. */
import assert from 'node:assert/strict'
import { type ExecFileOptions, execFile, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cudaProviderOf, findPackage } from '../../../src/model/engines/added-engines.ts'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import { builtCli, Medoid, onLoopback } from '../../harness/medoid-process.ts'
import { describeDevice, isOnGpu, namesGpu } from './devices.ts'
import { trainFiveMembers } from './five-members.ts'
import { clone, makeProject, webgpuPackages } from './project.ts'

export interface Context {
  /** Gets the projects and their logs. */
  readonly folder: string
  /** Whether the CPU may stand in for the GPU. */
  readonly isImitated: boolean
  readonly signal: AbortSignal
}

export interface Part {
  readonly name: string
  /** Returns the remedy if this machine lacks software that the part needs. A missing GPU is a failure instead. */
  readonly lacks: () => string | undefined
  readonly run: (context: Context) => Promise<Readonly<Record<string, unknown>>>
}

/** Where a swarm computes: the options of `medoid up` and `doctor`, and the variables that select the device. */
interface Placement {
  readonly options: readonly string[]
  readonly env?: NodeJS.ProcessEnv
}

interface Training {
  readonly name: string
  readonly lacks: Part['lacks']
  readonly init: readonly string[]
  readonly gpu: Placement
  readonly cpu: Placement
  /** Guessing reaches 0.1. */
  readonly leastAccuracy: number
  /** The largest difference between the GPU's and the CPU's accuracy. Rounding and the restart's round differ. */
  readonly tolerance?: number
}

const python = process.env.PYTHON ?? 'python3'

/** Fails with all that the program has printed, unless it succeeds. */
async function outputOf(
  program: string,
  args: readonly string[],
  options: Pick<ExecFileOptions, 'env' | 'signal'>,
): Promise<string> {
  const run = promisify(execFile)(program, args, { ...options, maxBuffer: 2 ** 26 })
  return (await run.catch((error) => assert.fail(`${error.stderr}${error.stdout}`))).stdout
}

function lacksModules(...modules: readonly string[]): string | undefined {
  const finds = 'import importlib.util, sys; sys.exit(importlib.util.find_spec(sys.argv[1]) is None)'
  const missing = modules.filter((name) => spawnSync(python, ['-c', finds, name]).status !== 0)
  return missing.length > 0
    ? `${python} cannot import ${missing.join(', ')}. Install that, or set PYTHON.`
    : undefined
}

function lacksCudaProvider(): string | undefined {
  const runtime = findPackage('cuda')
  return runtime && existsSync(cudaProviderOf(runtime)) ? undefined : 'Run: npx medoid install cuda'
}

const lacksWebgpu = (): string | undefined =>
  existsSync(join(webgpuPackages, 'node_modules/webgpu'))
    ? undefined
    : `Run: npm install --prefix ${webgpuPackages} webgpu @tensorflow/tfjs @tensorflow/tfjs-backend-webgpu`

const lacksBinding = (): string | undefined =>
  findPackage('tensorflow') ? undefined : 'Run: npx medoid install tensorflow'

const learn = ['--learn', 'mda']

function pythonScript(file: string): Pick<Training, 'gpu' | 'cpu'> {
  const options = ['--trainer', `'${python}' ${file}`]
  return {
    // Otherwise JAX gives the first script three quarters of the GPU's memory.
    gpu: { options, env: { XLA_PYTHON_CLIENT_PREALLOCATE: 'false' } },
    cpu: { options, env: { CUDA_VISIBLE_DEVICES: '', JAX_PLATFORMS: 'cpu' } },
  }
}

const tfjsScript = (file: string): Pick<Training, 'lacks' | 'gpu' | 'cpu'> => ({
  lacks: lacksWebgpu,
  gpu: { options: ['--trainer', `'${process.execPath}' --import ./use-webgpu.ts ${file}`] },
  cpu: { options: ['--trainer', `'${process.execPath}' ${file}`] },
})

const engines = { webgpu: () => undefined, cuda: lacksCudaProvider, tensorflow: lacksBinding }

const trainings: readonly Training[] = [
  {
    name: 'pytorch',
    lacks: () => lacksModules('torch', 'numpy'),
    init: ['--script', ...learn],
    ...pythonScript('usual_torch.py'),
    leastAccuracy: 0.85,
  },
  {
    name: 'tfjs-convolutional',
    init: ['--script', ...learn, '--set', 'training.steps=12'],
    ...tfjsScript('convolutional.mjs'),
    leastAccuracy: 0.6,
    tolerance: 0.08,
  },
  {
    name: 'private',
    lacks: () => lacksModules('torch', 'numpy'),
    init: ['--script', '--private', '--set', 'training.steps=60'],
    ...pythonScript('private_torch.py'),
    leastAccuracy: 0.5,
    // The noise is secret, and so differs between any two runs.
    tolerance: 0.1,
  },
  {
    name: 'jax',
    lacks: () => lacksModules('jax'),
    init: ['--script', ...learn],
    ...pythonScript('usual_jax.py'),
    leastAccuracy: 0.75,
  },
  { name: 'tfjs-tutorial', init: ['--script', ...learn], ...tfjsScript('train.ts'), leastAccuracy: 0.75 },
  ...Object.entries(engines).map(([engine, lacks]) => ({
    name: `built-in-${engine}`,
    lacks,
    init: [...learn, '--set', 'model=cnn'],
    gpu: { options: ['--backend', engine] },
    cpu: { options: ['--backend', 'cpu'] },
    leastAccuracy: 0.85,
  })),
]

/** Several swarms share the machine. The ledgers of the private swarm stay in its project. */
const environmentOf = (project: string, { env }: Placement): NodeJS.ProcessEnv => ({
  ...process.env,
  OMP_NUM_THREADS: '1',
  XDG_STATE_HOME: join(project, '.state'),
  ...env,
})

const ledgerOptions = (init: readonly string[], member: string): string[] =>
  init.includes('--private') ? ['--ledger', `${member}.ledger`] : []

async function train(training: Training, side: 'gpu' | 'cpu', { folder, signal }: Context) {
  const project = await makeProject(folder, `${training.name}-${side}`)
  const placement = training[side]
  return trainFiveMembers({
    folder: project,
    env: environmentOf(project, placement),
    init: training.init,
    up: (data) => [...placement.options, '--threads', '1', ...ledgerOptions(training.init, data)],
    signal,
  })
}

const summarise = (reports: readonly DaemonReport[]) => ({
  devices: [...new Set(reports.map(describeDevice))],
  worstAccuracy: Math.min(...reports.map(({ evaluation }) => evaluation?.accuracy ?? 0)),
  warnings: [...new Set(reports.flatMap(({ warnings = [] }) => warnings.map(({ code }) => code)))],
})

const swarmPart = (training: Training): Part => ({
  name: `swarm-${training.name}`,
  lacks: training.lacks,
  async run(context) {
    const reports = await train(training, 'gpu', context)
    const gpu = summarise(reports)
    assert.ok(context.isImitated || reports.every(isOnGpu), `fell back to the CPU: ${gpu.devices}`)
    const references = await train(training, 'cpu', context)
    const cpu = summarise(references)
    assert.ok(!references.some(isOnGpu), `the reference has used a GPU: ${cpu.devices}`)
    const figures = `${gpu.worstAccuracy} on the GPU, and ${cpu.worstAccuracy} on the CPU`
    assert.ok(gpu.worstAccuracy >= training.leastAccuracy, `the accuracy is too low: ${figures}`)
    const difference = Math.abs(gpu.worstAccuracy - cpu.worstAccuracy)
    assert.ok(difference <= (training.tolerance ?? 0.04), `the accuracies differ: ${figures}`)
    return { gpu, cpu }
  },
})

/** Matches the device of a script's model, or the card after an engine's name. */
const doctorsDevice = /the model is on the device (.*)|^(.* on \w+(?: \(.*\))?) trains /

const doctorPart = ({ name, lacks, init, gpu }: Training): Part => ({
  name: `doctor-${name}`,
  lacks,
  async run({ folder, isImitated, signal }) {
    const project = await makeProject(folder, `doctor-${name}`)
    const medoid = (...args: string[]) => {
      const process = new Medoid(args, { cli: builtCli, cwd: project, env: environmentOf(project, gpu) })
      signal.addEventListener('abort', () => process.kill('SIGKILL'))
      return process.succeeds()
    }
    await medoid('init', 'swarm.yaml', ...init)
    const options = [...onLoopback, ...gpu.options, ...ledgerOptions(init, 'founder')]
    const printed = await medoid('doctor', '--json', '--swarm', 'swarm.yaml', ...options)
    const { checks }: { checks: { verdict: string; text: string }[] } = JSON.parse(printed)
    const [, script, engine] = checks.map(({ text }) => doctorsDevice.exec(text)).find(Boolean) ?? []
    assert.ok(script ?? engine, `doctor names no device: ${printed}`)
    const hasGpu = script === undefined ? engine?.endsWith(')') : namesGpu(script)
    assert.ok(isImitated || hasGpu, `fell back to the CPU: ${script ?? engine}`)
    const warnings = checks.flatMap(({ verdict, text }) => (verdict === 'ok' ? [] : [text]))
    return { device: script ?? engine, warnings }
  },
})

const gradientsPart = (engine: string, lacks: Part['lacks']): Part => ({
  name: `gradients-${engine}`,
  lacks,
  async run({ folder, isImitated }) {
    // The cases pass on any device. Only `doctor` says which one the engine takes.
    const options = { cli: builtCli, cwd: folder }
    const checks = await new Medoid(['doctor', '--backend', engine, ...onLoopback], options).succeeds()
    assert.ok(isImitated || /\) trains /.test(checks), `fell back to the CPU:\n${checks}`)

    const cases = join(clone, 'test/fixtures/vectors/gradients')
    const printed = await new Medoid(['conformance', cases, '--engine', engine], options).succeeds()
    assert.match(printed, /^[1-9]\d* passed, 0 failed, 0 skipped$/m)
    return { cases: printed.trim().split('\n') }
  },
})

/** Its tests fail by themselves if a model stays on the CPU. */
const clientPart: Part = {
  name: 'python-client',
  lacks: () =>
    lacksModules('torch', 'pytest', 'pandas', 'sklearn', 'safetensors', 'schedulefree', 'monai', 'peft'),
  async run({ isImitated, signal }) {
    const args = ['--tb=short', ...(isImitated ? ['--imitate'] : [])]
    const stdout = await outputOf(join(clone, 'test/pytorch/device/run'), args, { signal })
    return { tests: stdout.match(/^PyTorch .*|^\d+ passed.*/gm) }
  },
}

/** Its tests fail by themselves if the example trains on another device than the expected one. */
const bindingPart: Part = {
  name: 'tfjs-binding',
  lacks: lacksBinding,
  async run({ isImitated, signal }) {
    const files = ['client.ts', 'five-sites.ts'].map((name) => join(clone, 'test/scenarios/tensorflow', name))
    const env = { ...process.env, EXPECTED_DEVICE: isImitated ? 'cpu' : 'gpu:0' }
    const args = ['--test', '--test-concurrency=1', '--test-reporter=spec', ...files]
    const stdout = await outputOf(process.execPath, args, { env, signal })
    return { tests: stdout.match(/(?:pass \d+|member \d: accuracy .*)$/gm) }
  },
}

/** The slowest come first, so that parallel jobs end together. */
export const parts: readonly Part[] = [
  clientPart,
  bindingPart,
  ...trainings.map(swarmPart),
  ...Object.entries(engines).map(([engine, lacks]) => gradientsPart(engine, lacks)),
  ...trainings.map(doctorPart),
]
