/**
 * A process of the WebGPU scenario: trains, and prints how many bytes went to the device and back in each phase.
 * It counts model files, inputs and outputs in the CPU's memory, and the copies that the runtime's profile shows within
 * a graph. The argument is a directory for the profiles.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import ort from 'onnxruntime-node'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { relativeDistance } from '../helpers.ts'
import { batchesOf, learnerOn, moveOf, type Setup, stepOnHost } from './steps.ts'

export interface Counts {
  readonly trainedBytes: number
  /** The bytes of each phase, without the copies within graphs. */
  readonly phases: Readonly<Record<'first round' | 'second round' | 'evaluation' | 'on the host', number>>
  /** The largest copy between two nodes of a graph. */
  readonly largestInnerCopy: number
  /** How far the result is from that of the CPU, relative to the length of the move. */
  readonly distance: number
}

const directory = process.argv[2] ?? ''
const setup: Setup = {
  model: 'mlp:hidden=400',
  shape: [200],
  selection: { freeze: ['dense1.weight'] },
  momentum: 0.9,
  optimiser: { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-6, weightDecay: 0.1 },
}
const local = 8

const host = learnerOn(onnxruntimeEngine(), setup)
const start = await host.parameters()
for (const step of [1, 2]) await stepOnHost(host, batchesOf(step, local), step)

let bytes = 0
const sessions: ort.InferenceSession[] = []
const create = ort.InferenceSession.create.bind(ort.InferenceSession)
Object.assign(ort.InferenceSession, {
  async create(model: Uint8Array, options: ort.InferenceSession.SessionOptions) {
    const profileFilePrefix = join(directory, `profile-${sessions.length}`)
    const session = await create(model, { ...options, enableProfiling: true, profileFilePrefix })
    const run = session.run.bind(session)
    sessions.push(session)
    bytes += model.length
    return Object.assign(session, {
      async run(feeds: ort.InferenceSession.FeedsType, fetches: ort.InferenceSession.FetchesType) {
        const outputs = await run(feeds, fetches)
        for (const tensor of [...Object.values(feeds), ...Object.values(outputs)])
          if (tensor.location === 'cpu') bytes += (tensor.data as Float32Array).byteLength
        return outputs
      },
    })
  },
})

async function count(action: () => Promise<unknown> | undefined): Promise<number> {
  bytes = 0
  await action()
  return bytes
}

const device = learnerOn(onnxruntimeEngine({ device: 'webgpu' }), setup)
const first = await count(() => device.takeSteps?.({ batches: batchesOf(1, local), step: 1 }))
const second = await count(() => device.takeSteps?.({ batches: batchesOf(2, local), step: 2 }))
const distance = relativeDistance(await moveOf(device, start), await moveOf(host, start))
await device.evaluate()
const evaluation = await count(() => device.evaluate())
await device.gradient({ step: 1 })
const onHost = await count(() => stepOnHost(device, batchesOf(3, local), 3))

for (const session of sessions) session.endProfiling()
const copies = readdirSync(directory)
  .filter((name) => name.startsWith('profile-'))
  .flatMap((name) => {
    const events: { args?: Record<string, string> }[] = JSON.parse(
      readFileSync(join(directory, name), 'utf8'),
    )
    rmSync(join(directory, name))
    return events.flatMap(({ args }) => (args?.op_name?.startsWith('Memcpy') ? Number(args.output_size) : []))
  })
const counts: Counts = {
  trainedBytes: start.byteLength,
  phases: { 'first round': first, 'second round': second, evaluation, 'on the host': onHost },
  largestInnerCopy: Math.max(...copies),
  distance,
}
console.log(JSON.stringify(counts))
