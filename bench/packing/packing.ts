/**
 * The bytes that a site sends for real updates, beside their entropy and beside hivemind with 8 bits.
 *
 *     node bench/packing/packing.ts [PYTHON] [SITES]...
 *
 * PYTHON needs torchvision and transformers, and downloads two pretrained models.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { quantisedRanges } from '../../src/gar/kernels/quantisation.ts'
import { chunkAt, chunkCount } from '../../src/gossip/chunks.ts'
import { packChunk, unpackChunk } from '../../src/gossip/packing.ts'
import { updateHeaderBytes } from '../../src/protocols/local-steps/updates/update-passes.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

function compressedBits(update: Uint8Array): number {
  let bytes = 0
  for (let i = 0; i < chunkCount(update.length); i++) {
    const chunk = chunkAt(update, i)
    const frame = packChunk(chunk)
    if (Buffer.compare(unpackChunk(frame, chunk.length) ?? frame, chunk) !== 0)
      throw new Error('data were lost')
    bytes += frame.length
  }
  return 8 * bytes
}

/** The entropy of the scales and of the pairs of levels, each taken as independent draws from its histogram. */
function entropyBits(update: Uint8Array, parameters: number): number {
  const [scales, levels] = quantisedRanges(parameters, 0, parameters, 4).map(
    ({ vectorOffset, size }) =>
      new Uint8Array(update.subarray(updateHeaderBytes + vectorOffset).subarray(0, size)),
  ) as [Uint8Array, Uint8Array]
  let bits = 0
  for (const symbols of [new Uint32Array(scales.buffer), levels]) {
    const counts = new Map<number, number>()
    for (const symbol of symbols) counts.set(symbol, (counts.get(symbol) ?? 0) + 1)
    for (const count of counts.values()) bits += count * Math.log2(symbols.length / count)
  }
  return bits
}

const [python = 'python3', ...counts] = process.argv.slice(2)
await using directory = await makeTemporaryDirectory('medoid-bench-')
for (const n of counts.length > 0 ? counts.map(Number) : [4, 8])
  for (const model of ['minilm', 'resnet']) {
    const path = join(directory.path, 'update-')
    const parameters = Number(
      execFileSync(python, [join(import.meta.dirname, 'updates.py'), model, `${n}`, path]),
    )
    const updates = Array.from({ length: n }, (_, site) => readFileSync(`${path}${site}`))
    const perValue = (bitsOf: typeof entropyBits) =>
      updates.reduce((sum, update) => sum + bitsOf(update, parameters), 0) / (n * parameters)
    const start = process.threadCpuUsage()
    const bits = perValue(compressedBits)
    const { user, system } = process.threadCpuUsage(start)
    // In hivemind's all-reduce, a site sends each other site an n-th of its vector, and then an n-th of the mean.
    const ofHivemind = (2 * 8 * (n - 1)) / n
    console.log(
      `${model}, ${parameters} parameters, ${n} sites: ${bits.toFixed(3)} bits a value`,
      `(entropy ${perValue(entropyBits).toFixed(3)}), ${(((n - 1) * bits) / ofHivemind).toFixed(3)} of hivemind,`,
      `${((1e3 * (user + system)) / (n * parameters)).toFixed(1)} ns a value to compress and decompress`,
    )
  }
