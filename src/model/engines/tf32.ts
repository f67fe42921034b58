/**
 * Cards of NVIDIA since Ampere round the factors of a float32 product to 11 significant bits (TF32), unless they are told
 * not to. A private swarm needs all 24, or a record could move a sum by more than the clip.
 */
import { Builder } from '../graph/builder.ts'
import { setProcessVariable } from '../process-variable.ts'
import type { Engine } from './engine.ts'

/**
 * Turns TF32 off for this process, its threads and its later children. It must precede the start of CUDA.
 *
 * A program that uses CUDA before it starts a private learner must set the variable itself. So must a sweep that mixes
 * private and non-private configurations.
 */
export const turnTf32Off = (): Promise<void> => setProcessVariable('NVIDIA_TF32_OVERRIDE', '0')

/** Large enough for cuBLAS to use the tensor cores. */
const size = 256

/** Whether the engine's matrix products have fewer bits than float32, as when CUDA started before `turnTf32Off`. */
export async function roundsProducts(engine: Engine): Promise<boolean> {
  const shape = [size, size]
  const b = new Builder()
  const x = b.input('x', 'float32', shape)
  const program = await engine.compile(b.toGraph(new Map([['y', b.matMul(x, x)]])), { once: true })
  try {
    // TF32 rounds this number to 1.
    const data = new Float32Array(size * size).fill(1 + 2 ** -13, 0, 1)
    const outputs = await program.run(new Map([['x', { type: 'float32', shape, data }]]))
    return outputs.get('y')?.data[0] === 1
  } finally {
    await program.close()
  }
}
