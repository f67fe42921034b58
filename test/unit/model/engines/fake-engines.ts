/** The process of choose-engine.test.ts: engines that are fast, slow, wrong, greedy or fatal. */
import { openSync } from 'node:fs'
import type { CompiledGraph, Engine, EngineName } from '../../../../src/model/engines/engine.ts'
import { serveTrials } from '../../../../src/model/engines/trial.ts'

const busy = (milliseconds: number) => {
  for (const start = performance.now(); performance.now() - start < milliseconds; );
}

const engineOf = (run: (loss: number) => number): Engine => ({
  name: 'fake',
  compile: async (): Promise<CompiledGraph> => ({
    run: async (feeds) => {
      const gradient = run(Number(feeds.get('x')?.data[0]))
      return new Map([['gradient/w', { type: 'float32', shape: [1], data: Float32Array.of(gradient) }]])
    },
    close: async () => {},
  }),
})

/** What an engine does, chosen by the input `x`. Every engine returns the gradient 1 unless it is wrong. */
const engines: Readonly<Record<EngineName, (x: number) => number>> = {
  cpu: (x) => {
    if (x === 1) process.abort()
    busy(10)
    return 1
  },
  cuda: () => {
    process.abort()
  },
  tensorflow: () => 2,
  webgpu: () => {
    // This stands for the device file of a card.
    openSync('/dev/zero', 'r')
    return 1.01
  },
  wasm: () => 1,
  tfjs: () => 1,
  check: (x) => {
    // Uses ever more memory.
    for (const kept: Uint8Array[] = []; x === 0; ) kept.push(new Uint8Array(2 ** 24).fill(1))
    return 1
  },
}

// With TENSORFLOW_ON_CPU, that engine is right, but has fallen back to the CPU.
const isOnCpu = process.env.TENSORFLOW_ON_CPU !== undefined

serveTrials(async (name) =>
  name === 'tensorflow' && isOnCpu ? { ...engineOf(() => 1), isOnCpu } : engineOf(engines[name]),
)
