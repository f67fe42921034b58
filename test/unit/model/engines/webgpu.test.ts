/**
 * Gradients on WebGPU are those of PyTorch. SwiftShader, a Vulkan driver that needs no graphics card, runs them. The
 * cases are those in which ONNX Runtime has been wrong.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { copyFile, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { createBrotliDecompress } from 'node:zlib'
import { testedCli } from '../../../harness/medoid-process.ts'
import type { Counts } from './count-bytes.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-webgpu-'))
after(() => rm(directory, { recursive: true }))
const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** Unpacks SwiftShader and returns the environment in which a process finds it. */
async function unpackSwiftShader(): Promise<Record<string, string>> {
  // The package's main module is in build/esm.
  const packed = new URL('../../bin/swiftshader.tar.br', import.meta.resolve('@sparticuz/chromium'))
  const tar = execFile('tar', ['-x', '-C', directory])
  assert.ok(tar.stdin)
  createReadStream(packed).pipe(createBrotliDecompress()).pipe(tar.stdin)
  assert.deepEqual(await once(tar, 'exit'), [0, null])
  return { LD_LIBRARY_PATH: directory, VK_ICD_FILENAMES: join(directory, 'vk_swiftshader_icd.json') }
}

const env = { ...process.env, ...(await unpackSwiftShader()) }

test('convolutions and batch normalisation are right on WebGPU', async () => {
  for (const name of ['conv2d', 'model-tabular'])
    for (const ending of ['onnx', 'json', 'bin'])
      await copyFile(
        pathOf(`../../../fixtures/vectors/gradients/${name}.${ending}`),
        join(directory, `${name}.${ending}`),
      )
  const args = [testedCli, 'conformance', directory, '--engine', 'webgpu']
  const { stdout } = await promisify(execFile)(process.execPath, args, { env })
  assert.equal(stdout, 'on onnxruntime on webgpu\n2 passed, 0 failed, 0 skipped\n')
})

test('frozen weights go to the device once, and trained ones once a round', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [pathOf('count-bytes.ts'), directory], {
    env,
  })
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
