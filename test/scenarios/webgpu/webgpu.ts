/**
 * Runs the backend `webgpu` on a driver that computes on the CPU. That shows nothing about a real GPU's driver or speed.
 *
 *     test/harness/lavapipe npx node test/scenarios/webgpu/webgpu.ts
 *
 * Rounding can change the winner of a max-pooling window. On WebGPU, one such window changed a gradient of `cnn` by 1.2
 * %.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { Medoid, onLoopback, setFlags } from '../../harness/medoid-process.ts'
import type { Counts } from '../../unit/model/engines/count-bytes.ts'
import { MedoidProcess, readReport, temporaryDirectory } from '../e2e/daemons.ts'

const tests = join(import.meta.dirname, '../..')

test("all gradients are PyTorch's", async () => {
  const cases = join(tests, 'fixtures/vectors/gradients')
  const printed = await new Medoid(['conformance', cases, '--engine', 'webgpu']).succeeds()
  assert.equal(printed, 'on onnxruntime on webgpu\n88 passed, 0 failed, 0 skipped\n')
})

test('under LEARN, three members on WebGPU learn one model, although a fourth attacks', async (t) => {
  const directory = await temporaryDirectory()
  const medoid = (...args: string[]) => new MedoidProcess(directory, ...args)
  const settings = setFlags([
    'model=mlp:hidden=16',
    'training.steps=20',
    'training.learningRate.rate=1',
    'evaluation.everySteps=0',
  ])
  await medoid('init', 'swarm.yaml', '--learn', 'median', '--data', 'a', ...settings).succeeds()

  const up = (data: string, backend: string, ...args: string[]) =>
    medoid(
      'up',
      '--data',
      data,
      '--report',
      `${data}/report.json`,
      '--backend',
      backend,
      ...onLoopback,
      ...args,
    )
  const founder = up('a', 'webgpu', '--swarm', 'swarm.yaml')
  const invitation = await founder.invitation()
  const others = ['b', 'c'].map((data) => up(data, 'webgpu', ...invitation))
  const attacker = up('d', 'cpu', ...invitation, '--attack', 'sign-flip')
  await Promise.all([founder, ...others, attacker].map((member) => member.succeeds()))

  const reports = await Promise.all(['a', 'b', 'c'].map((data) => readReport(join(directory, data))))
  for (const { backend, evaluation, record } of reports) {
    t.diagnostic(`accuracy ${evaluation?.accuracy}`)
    assert.equal(backend, 'onnxruntime on webgpu')
    // Guessing reaches 0.1.
    assert.ok(Number(evaluation?.accuracy) > 0.5)
    assert.ok(record && record.digest === reports[0]?.record?.digest)
  }
  assert.match(attacker.output, /^attack +forged [1-9]/m)
})

test('the check of a GPU fails on this driver, and calls its result imitated if that is allowed', async () => {
  const report = join(await temporaryDirectory(), 'report.json')
  const check = [join(tests, 'scenarios/gpu/check.ts'), '--report', report, 'doctor-built-in-webgpu']
  const resultOf = async () => JSON.parse(await readFile(report, 'utf8')).results[0]
  await assert.rejects(promisify(execFile)(process.execPath, check), { code: 1 })
  assert.equal((await resultOf()).reason, 'fell back to the CPU: onnxruntime on webgpu')
  await promisify(execFile)(process.execPath, [...check, '--imitate'])
  assert.equal((await resultOf()).outcome, 'imitated')
})

test('frozen weights go to the device once, and trained ones once a round', async () => {
  const args = [join(tests, 'unit/model/engines/count-bytes.ts'), await temporaryDirectory()]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const { trainedBytes, phases, largestInnerCopy, distance }: Counts = JSON.parse(stdout)
  const [frozenBytes, sampleBytes] = [4 * 200 * 400, 4 * 200]
  /** Checks the bytes of a phase, with an allowance for targets, outputs and the numbers of a step. */
  const assertBytes = (found: number, expected: number, allowance = 1000) =>
    assert.ok(found >= expected && found < expected + allowance, `${found} bytes, expected ${expected}`)
  // The parameters, their running mean and the two vectors of AdamW go there and back. A round has 32 samples.
  const round = 2 * 4 * trainedBytes + 32 * sampleBytes
  assertBytes(phases['second round'], round)
  // The first round also sends the graph itself.
  assertBytes(phases['first round'], round + frozenBytes, 10_000)
  // The 40 samples are evaluated in batches of two sizes.
  assertBytes(phases.evaluation, 2 * trainedBytes + 40 * sampleBytes)
  assertBytes(phases['on the host'], 8 * 2 * trainedBytes + 32 * sampleBytes)
  assert.ok(largestInnerCopy < 1000, `a node copies ${largestInnerCopy} bytes`)
  assert.ok(distance < 1e-4, `the move differs from that of the CPU by ${distance} of its length`)
})
