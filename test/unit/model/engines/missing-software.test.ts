/** The advice for an engine that cannot start names what is really missing. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  describeMissingCuda,
  describeMissingSoftware,
} from '../../../../src/model/engines/missing-software.ts'

const lacks = (...names: string[]) => names.map((name) => `\t${name} => not found\n`).join('')
const has = (name: string) => `\t${name} => /usr/lib/${name} (0x00007f0000000000)\n`
const adviceFor = (text: string) => describeMissingCuda(text)?.replace(/.*; install (.*), or add.*/, '$1')

test('the version of CUDA is that of the libraries that the provider needs', () => {
  assert.equal(
    describeMissingCuda(lacks('libcublasLt.so.13', 'libcudnn.so.9') + has('libm.so.6')),
    'libcublasLt.so.13 and libcudnn.so.9 cannot be found; install CUDA 13 and cuDNN 9 for CUDA 13, or add the folder with them to LD_LIBRARY_PATH (PyTorch keeps its copies under site-packages/nvidia)',
  )
  assert.equal(adviceFor(lacks('libcudart.so.12', 'libcurand.so.10')), 'CUDA 12')
  assert.equal(adviceFor(lacks('libcufft.so.12') + has('libcudart.so.13')), 'CUDA 13')
  assert.equal(adviceFor(lacks('libcuda.so.1') + has('libcudart.so.13')), "NVIDIA's driver")
  assert.equal(
    adviceFor(`${has('libcublas.so.13')}libcudnn.so.9: cannot open shared object file`),
    'cuDNN 9 for CUDA 13',
  )
})

test('nothing is advised if nothing is missing', () => {
  assert.equal(
    describeMissingCuda(has('libcudart.so.13') + lacks('libonnxruntime_providers_shared.so')),
    undefined,
  )
  assert.equal(describeMissingSoftware('cpu'), undefined)
})
