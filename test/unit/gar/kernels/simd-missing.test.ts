import assert from 'node:assert/strict'
import { it } from 'node:test'
import { defaultKernels, kernelsByName } from '../../../../src/gar/kernels/default-kernels.ts'
import { referenceKernels } from '../../../../src/gar/kernels/reference.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

it('without SIMD in the engine the reference is the default, and requesting SIMD is an error', (t) => {
  const engine = (globalThis as { WebAssembly?: { validate(bytes: Uint8Array): boolean } }).WebAssembly
  assert.ok(engine)
  t.mock.method(engine, 'validate', () => false)
  assert.equal(defaultKernels(), referenceKernels)
  assert.equal(kernelsByName('reference'), referenceKernels)
  assert.throws(
    () => kernelsByName('simd'),
    (error) => isCodedError(error, 'GAR_NO_SIMD'),
  )
})

it('with SIMD in the engine, the SIMD kernels can be selected by name', () => {
  assert.equal(kernelsByName('simd').name, 'simd')
})
