/**
 * How long one gradient of an exported model takes here and in PyTorch, on the same number of threads:
 *
 *     npx node bench/training.ts [model ...] [--python /usr/bin/python3] [--device cpu|cuda|webgpu] [--threads 1,2]
 *
 * Both compute the loss and all gradients of the same file. They take turns, so other load on the machine affects both.
 * The medians of the elapsed times are compared. The model `gpt-10m` runs only if it is
 * named. Needs PyTorch. On Debian: `apt-get install python3-torch libopenblas0`; without OpenBLAS, PyTorch is up to ten
 * times slower, and the ratios mean nothing.
 */
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { type Device, onnxruntimeEngine } from '../src/model/engines/onnxruntime.ts'
import { sizeOf, type Tensor } from '../src/model/graph/graph.ts'
import { parametersOf } from '../src/model/graph/parameters.ts'
import { readGraph } from '../src/model/graph/read.ts'
import { trainingGraph } from '../src/model/graph/training.ts'

const turns = 3
/** The gradients of one turn. The first is not measured, because it wakes the threads. */
const gradientsPerTurn = 6
/** After its turn, PyTorch's threads spin for a while. */
const pauseMs = 50

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    python: { type: 'string', default: '/usr/bin/python3' },
    device: { type: 'string', default: 'cpu' },
    threads: { type: 'string', default: '1,2' },
  },
})
const device = flags.device as Device
const names = positionals.length > 0 ? positionals : ['mlp', 'cnn', 'resnet18', 'gpt']
const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const script = fileURLToPath(new URL('training_torch.py', import.meta.url))
const torch = spawn(
  flags.python,
  ['-W', 'ignore', script, directory, device === 'cpu' ? 'cpu' : 'cuda', ...names],
  { stdio: ['pipe', 'pipe', 'inherit'], env: { ...process.env, KMP_BLOCKTIME: '20' } },
)
const lines = createInterface({ input: torch.stdout })[Symbol.asyncIterator]()
const models: { name: string; parameters: number; shape: number[] }[] = []
for (let line = await lines.next(); line.value; line = await lines.next()) {
  const [name = '', parameters, ...shape] = line.value.split(' ')
  models.push({ name, parameters: Number(parameters), shape: shape.map(Number) })
}
if (models.length === 0) process.exitCode = 1

for (const { name, parameters, shape } of models)
  for (const threads of flags.threads.split(',').map(Number)) {
    const { nodes, compileMs, gradient } = await prepare(name, shape, threads)
    const [ours, theirs]: [number[], number[]] = [[], []]
    for (let turn = 0; turn < turns; turn++) {
      for (let i = 0; i < gradientsPerTurn; i++) {
        torch.stdin.write(`${name} ${threads}\n`)
        const { value } = await lines.next()
        if (i > 0) theirs.push(Number(value))
      }
      await sleep(pauseMs)
      for (let i = 0; i < gradientsPerTurn; i++) {
        const start = performance.now()
        await gradient()
        if (i > 0) ours.push(performance.now() - start)
      }
    }
    const [here, there] = [median(ours), median(theirs)]
    const size = `${parameters} parameters, input ${shape.join('x')}, ${nodes} nodes, ready after ${compileMs.toFixed(0)} ms`
    const times = `${here.toFixed(2)} ms, PyTorch ${there.toFixed(2)} ms, ratio ${(here / there).toFixed(2)}`
    console.log(`${name}, threads ${threads}: ${times} (${size})`)
  }
torch.stdin.end()
rmSync(directory, { recursive: true })

async function prepare(name: string, shape: readonly number[], threads: number) {
  const model = readGraph(readFileSync(join(directory, `${name}.onnx`)))
  const trained = new Set(parametersOf(model).flatMap((one) => (one.trained ? [one.name] : [])))
  const inputs = new Map([['x', shape]])
  const start = performance.now()
  const graph = trainingGraph(model, { inputs, loss: { kind: 'cross-entropy' }, trained })
  const program = await onnxruntimeEngine({ device, threads }).compile(graph)
  const compileMs = performance.now() - start
  const feeds = new Map(
    graph.inputs.map(({ name: input, type = 'float32', shape: sizes = [] }): [string, Tensor] => {
      const tensor = model.initializers.get(input.replace('parameter/', ''))
      return [input, tensor ?? noise(type, sizes as number[])]
    }),
  )
  return { nodes: graph.nodes.length, compileMs, gradient: () => program.run(feeds) }
}

function noise(type: string, shape: readonly number[]): Tensor {
  const length = sizeOf(shape)
  if (type === 'int64') return { type, shape, data: BigInt64Array.from({ length }, (_, i) => BigInt(i % 10)) }
  if (type === 'int32') return { type, shape, data: Int32Array.from({ length }, (_, i) => i % 10) }
  return { type: 'float32', shape, data: Float32Array.from({ length }, Math.random) }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}
