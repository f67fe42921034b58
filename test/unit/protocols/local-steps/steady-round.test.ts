/** The memory that a member with a large model reuses from round to round. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { combineBuffersApart } from '../../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread } from '../../../../src/agreement/rule.ts'
import { constant } from '../../../../src/lab/simulator/links.ts'
import { type Learner, wrapLearner } from '../../../../src/model/learner.ts'
import type { Update } from '../../../../src/protocols/local-steps/updates/updates.ts'
import { WaitingUpdates } from '../../../../src/protocols/local-steps/updates/waiting-updates.ts'
import { runProtocol } from '../protocol-swarm.ts'

const dimension = 2 ** 18

/** Calls `onAllocation` with the stack of each new array or buffer of at least `minBytes` bytes. */
function watchAllocations(t: TestContext, minBytes: number, onAllocation: (stack: string) => void): void {
  const note = <T extends { readonly byteLength: number }>(memory: T): T => {
    if (memory.byteLength >= minBytes) onAllocation(`${new Error(`${memory.byteLength} bytes`).stack}`)
    return memory
  }
  for (const type of [Uint8Array, Float32Array, Float64Array, ArrayBuffer, SharedArrayBuffer]) {
    const construct = (_: unknown, values: unknown[]) => {
      const isView = values[0] instanceof ArrayBuffer || values[0] instanceof SharedArrayBuffer
      const memory = Reflect.construct(type, values)
      return isView ? memory : note(memory)
    }
    const install = (value: unknown) => {
      Reflect.set(globalThis, type.name, value)
      // `slice` and `map` find the constructor here.
      Reflect.set(type.prototype, 'constructor', value)
    }
    install(new Proxy(type, { construct }))
    t.after(() => install(type))
  }
}

/** Like a script's trainer, allocates nothing. */
function inPlace(learner: Learner): Learner {
  const model = new Float32Array(dimension)
  return wrapLearner(learner, {
    takeSteps: async ({ step }) => void model.fill(step),
    readInPlace: (use) => use(model),
    load: async (parameters) => model.set(parameters),
  })
}

test('a steady round allocates nothing of the size of an update or a model', async (t) => {
  const [n, steps, buffers] = [4, 6, 7]
  const found = { first: [] as string[], steady: [] as string[] }
  let reports = 0
  watchAllocations(t, dimension / 2, (stack) => {
    const isOfSimulatedNetwork = /src\/(lab\/simulator\/|messaging\/outbox)/.test(stack)
    if (!isOfSimulatedNetwork && reports < n * (steps - 1))
      found[reports < 2 * n ? 'first' : 'steady'].push(stack)
  })
  await runProtocol({
    ...{ protocol: 'local-steps:local=1', rule: 'lenient>clamp', n, f: 1, steps, dimension },
    latency: constant(5),
    honestLearner: inPlace,
    options: {
      buffers,
      combine: combineBuffersApart(combineOnThisThread, { dimension, buffers }),
      tables: [{ name: 'rows', start: 0, end: 1000 }],
      worksInBlocks: true,
      allocateModel: (bytes) => new SharedArrayBuffer(bytes),
    },
    isEnough() {
      reports += 1
      return false
    },
  })
  assert.ok(found.first.some((stack) => stack.includes('model-buffers')))
  assert.equal(found.steady[0], undefined)
})

test('a waiting update outlives the memory of the mesh, and only a deleted one is overwritten', () => {
  const ofMesh = new Uint8Array(1)
  const updateOf = (value: number): Update => ({
    before: '',
    after: '',
    size: 0,
    payload: ofMesh.fill(value),
  })
  const waiting = new WaitingUpdates()
  for (const step of [1, 2]) waiting.add(step, updateOf(step))
  const first = waiting.byStep.get(1)?.payload
  waiting.delete(1)
  for (const step of [3, 4]) waiting.add(step, updateOf(step))
  ofMesh.fill(0)
  const payloads = Array.from(waiting.byStep.values(), ({ payload }) => payload)
  assert.deepEqual(payloads, [Uint8Array.of(2), Uint8Array.of(3), Uint8Array.of(4)])
  assert.equal(payloads[1], first)
})
