import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scriptEnvironment } from '../../../../src/model/trainer/script-environment.ts'

test("every script's JAX and TensorFlow allocate GPU memory on demand, unless the operator has decided", (t) => {
  const environment = t.mock.property(process, 'env', {})
  assert.partialDeepStrictEqual(scriptEnvironment('socket', {}), {
    XLA_PYTHON_CLIENT_PREALLOCATE: 'false',
    TF_FORCE_GPU_ALLOW_GROWTH: 'true',
  })

  environment.mock.mockImplementation({ TF_FORCE_GPU_ALLOW_GROWTH: 'false' })
  assert.equal(scriptEnvironment('socket', {}).TF_FORCE_GPU_ALLOW_GROWTH, 'false')
})

test('a script is always told edition 3, without which an installed Python package of 0.13.0 drops its checks', () => {
  assert.equal(scriptEnvironment('socket', {}).MEDOID_EDITION, '3')
})
