/** Selects the kernels, which do the arithmetic of the rules: WebAssembly SIMD, or plain TypeScript (`reference`). */
import type { SharedMemory } from '../../util/webassembly.ts'
import { garError } from '../errors.ts'
import type { Kernels } from './kernels.ts'
import { referenceKernels } from './reference.ts'
import { simdKernels } from './simd/simd-kernels.ts'

let byDefault: Kernels | undefined

/**
 * Returns this thread's SIMD kernels, which share no memory with other threads. Falls back to the reference kernels if
 * the SIMD kernels were not built or cannot run.
 */
export function defaultKernels(): Kernels {
  byDefault ??= simdKernels() ?? referenceKernels
  return byDefault
}

/**
 * Returns the kernels with this name. SIMD kernels use `memory`.
 *
 * @throws GAR_NO_SIMD
 */
export function kernelsByName(name: Kernels['name'], memory?: SharedMemory): Kernels {
  if (name === 'reference') return referenceKernels
  const kernels = simdKernels(memory === undefined ? {} : { memory })
  if (kernels === undefined) throw garError({ code: 'GAR_NO_SIMD' })
  return kernels
}
