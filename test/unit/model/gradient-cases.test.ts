/** Losses and gradients of ONNX models match those of PyTorch. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { type GradientResult, runGradientCases } from '../../../src/model/use/gradient-cases.ts'

const directory = fileURLToPath(new URL('../../fixtures/vectors/gradients', import.meta.url))

for (const device of ['cpu', 'wasm'] as const)
  test(`all gradient cases pass on the device ${device}`, async () => {
    const results: GradientResult[] = []
    for await (const result of runGradientCases(directory, onnxruntimeEngine({ device })))
      results.push(result)
    assert.equal(results.length, 88)
    assert.deepEqual(
      results.filter(({ passed }) => !passed),
      [],
    )
  })
