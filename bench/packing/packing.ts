/**
 * What the lossless codes of node:zlib save on real updates with 4 bits a value, and what they cost.
 *
 *     node bench/packing/packing.ts [PYTHON]
 *
 * PYTHON needs torchvision and transformers, and downloads two pretrained models.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as zlib from 'node:zlib'
import { chunkAt, chunkCount } from '../../src/gossip/chunks.ts'
import { packChunk, unpackChunk } from '../../src/gossip/packing.ts'
import { quantise } from '../../src/protocols/local-steps/quantisation.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'

const { Z_HUFFMAN_ONLY, BROTLI_PARAM_QUALITY } = zlib.constants
const codes: Record<string, [typeof packChunk, typeof unpackChunk]> = {
  'Zstandard, as sent': [packChunk, unpackChunk],
  'deflate, Huffman only': [
    (chunk) => zlib.deflateRawSync(chunk, { strategy: Z_HUFFMAN_ONLY }),
    (frame) => zlib.inflateRawSync(frame),
  ],
  'Brotli 5': [
    (chunk) => zlib.brotliCompressSync(chunk, { params: { [BROTLI_PARAM_QUALITY]: 5 } }),
    (frame) => zlib.brotliDecompressSync(frame),
  ],
}

await using directory = await makeTemporaryDirectory('medoid-bench-')
execFileSync(process.argv[2] ?? 'python3', [join(import.meta.dirname, 'updates.py'), directory.path])
for (const name of readdirSync(directory.path)) {
  const change = new Float32Array(new Uint8Array(readFileSync(join(directory.path, name))).buffer)
  const update = quantise(change, 4)
  console.log(`${name}: ${change.length} parameters`)
  for (const [code, [pack, unpack]] of Object.entries(codes)) {
    const start = process.threadCpuUsage()
    let bytes = 0
    for (let i = 0; i < chunkCount(update.length); i++) {
      const chunk = chunkAt(update, i)
      const frame = pack(chunk)
      if (Buffer.compare(unpack(frame, chunk.length) ?? frame, chunk) !== 0)
        throw new Error(`${code} has lost data`)
      bytes += frame.length
    }
    const { user, system } = process.threadCpuUsage(start)
    const [saved, ms] = [100 * (1 - bytes / update.length), (1e3 * (user + system)) / update.length]
    console.log(`  ${code}: saves ${saved.toFixed(0)} %, ${ms.toFixed(0)} CPU ms a MB to pack and unpack`)
  }
}
