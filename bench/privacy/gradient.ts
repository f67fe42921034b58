/**
 * The processor time of a private gradient beside that of a plain one, on one thread. With `--python`, also those of
 * PyTorch, where `torch.func` computes the gradients of the records.
 *
 *     node bench/privacy/gradient.ts [--python python] [--records 8500]
 */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { memoryDataset } from '../../src/data/samples.ts'
import { parseBuiltInModel } from '../../src/model/built-in/built-in-models.ts'
import { onnxruntimeEngine } from '../../src/model/engines/onnxruntime.ts'
import { openClippedSum } from '../../src/model/private/clipped-sum.ts'
import { madeUpRecords } from '../../src/model/private/made-up-records.ts'
import { Mechanism } from '../../src/model/private/mechanism.ts'
import { recordsOf } from '../../src/model/private/records.ts'
import { GraphNetwork } from '../../src/model/training/graph-network.ts'

const { values } = parseArgs({
  options: { python: { type: 'string' }, records: { type: 'string', default: '8500' } },
})
const records = Number(values.records)
const sampling = 0.1
const batch = Math.round(sampling * records)

/** Returns the mean processor time of a call in milliseconds, after a warm-up. */
async function time(call: () => Promise<unknown>): Promise<number> {
  const repeatFor = async (milliseconds: number) => {
    const start = process.threadCpuUsage()
    for (let calls = 1; ; calls++) {
      await call()
      const { user, system } = process.threadCpuUsage(start)
      if (user + system > 1000 * milliseconds) return (user + system) / 1000 / calls
    }
  }
  await repeatFor(300)
  return repeatFor(700)
}

async function measure(name: string) {
  const { example, toGraph } = parseBuiltInModel(name)
  const classes = Array.from({ length: example.outputs }, (_, index) => `${index}`)
  const format = {
    inputs: example.inputs,
    target: { name: 'label', type: 'int32', shape: [], classes },
  } as const
  const data = memoryDataset(madeUpRecords(format, records))
  const engine = onnxruntimeEngine({ threads: 1 })
  const options = { model: toGraph(example, 1), engine, loss: { kind: 'cross-entropy' }, seed: 1 } as const
  const network = new GraphNetwork(options)
  const step = { parameters: network.initialParameters(), clip: 1 }
  const rows = Uint32Array.from({ length: batch }, (_, row) => row)
  const settings = { sampling, noise: 1, countNoise: 1, clip: 1, heldOutKey: '' }
  const mechanism = new Mechanism(settings, { records: recordsOf(records) })
  const whole = async (oneByOne: boolean) => {
    const capacity = mechanism.largeBatch
    const clipped = await openClippedSum({ ...options, format, capacity, hasOffsets: false, oneByOne })
    return time(() =>
      mechanism.gradient(async (drawn) => (await clipped.sum(await data.read(drawn), step)).sum),
    )
  }
  const plain = await time(async () => network.gradient(step.parameters, await data.read(rows)))
  return { plain, inChunks: await whole(false), oneByOne: await whole(true) }
}

const inTorch = (name: string): { plain: number; private: number } | undefined =>
  values.python === undefined
    ? undefined
    : JSON.parse(
        execFileSync(values.python, [join(import.meta.dirname, 'gradient.py'), name, `${batch}`]).toString(),
      )

console.log(`A batch of ${batch}. A private gradient includes sampling, padding and noise.`)
for (const name of ['mlp', 'table', 'cnn']) {
  const { plain, inChunks, oneByOne } = await measure(name)
  const torch = inTorch(name)
  const cost = (time: number, of: number) => `${time.toFixed(1)} ms (${(time / of).toFixed(1)} times)`
  const ours = `plain ${plain.toFixed(1)} ms, private ${cost(inChunks, plain)}, one by one ${cost(oneByOne, plain)}`
  const theirs = torch
    ? `; PyTorch plain ${torch.plain.toFixed(1)} ms, torch.func ${cost(torch.private, torch.plain)}`
    : ''
  console.log(`${name}: ${ours}${theirs}`)
}
