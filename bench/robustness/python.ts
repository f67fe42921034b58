/** How the benchmark starts Python. */
import { join } from 'node:path'

/**
 * PyTorch and NumPy choose their kernels by the processor, and each kernel rounds in its own way. An attack's search
 * amplifies that into another accuracy. These variables select kernels that every x86-64 processor with AVX2 can run.
 */
const fixedKernels = {
  ATEN_CPU_CAPABILITY: 'avx2',
  ONEDNN_MAX_CPU_ISA: 'AVX2',
  MKL_CBWR: 'COMPATIBLE',
  OPENBLAS_CORETYPE: 'Haswell',
  NPY_DISABLE_CPU_FEATURES: 'X86_V4 AVX512_ICL AVX512_SPR',
}

export const python = process.env.PYTHON ?? 'python3'

export const pythonEnvironment = {
  ...process.env,
  OMP_NUM_THREADS: '1',
  ...(process.arch === 'x64' && fixedKernels),
}

export const scriptPath = (name: string): string => join(import.meta.dirname, 'scripts', name)
