/** Another program can verify stored files by the documented formats alone (src/util/checksums). */
import assert from 'node:assert/strict'
import { createCipheriv } from 'node:crypto'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import { writeCheckpoint } from '../../../../src/daemon/state/checkpoint.ts'
import { checkpointPath } from '../../../../src/daemon/state/state-directory.ts'
import { partsWithChecksum } from '../../../../src/model/files/tensor-checksum.ts'
import { withChecksum } from '../../../../src/util/checksums/json-checksum.ts'

const parameters = Float32Array.of(1, 2, 3)

function numberIn(blanks: string): number {
  assert.match(blanks, /^[ \t]{32}$/)
  return [...blanks].reduce((number, blank) => 2 * number + (blank === '\t' ? 1 : 0), 0)
}

test('the first field of a JSON file is the CRC-32 of the text after its comma', () => {
  const text = withChecksum('{"a":1}\n')
  assert.match(text, /^\{ "crc32": "[\da-f]{8}","a":1\}\n$/)
  assert.equal(Number.parseInt(JSON.parse(text).crc32, 16), crc32('"a":1}'))
})

test("the blanks before the last brace of a safetensors header cover the header's JSON and the data", async () => {
  const tensors = [{ name: 'w', shape: [3], values: parameters }]
  const file = Buffer.concat(await partsWithChecksum({ tensors, metadata: {} }))
  const dataStart = 8 + Number(file.readBigUInt64LE())
  const brace = file.lastIndexOf('}', dataStart - 1)
  const covered = Buffer.concat([file.subarray(8, brace - 32), file.subarray(dataStart)])
  assert.equal(numberIn(file.toString('latin1', brace - 32, brace)), crc32(covered))
})

test("a checkpoint's gmac is the AES-128-GMAC of the file, with zeros as key, nonce and value", async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  t.after(() => rm(data, { recursive: true }))
  await writeCheckpoint(data, { step: 6, parameters }, { run: 'a', steps: 9 })
  const file = await readFile(checkpointPath(data), 'latin1')
  const [, gmac = ''] = /"gmac":"(\w+)"/.exec(file) ?? []
  const cipher = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12))
  cipher.setAAD(Buffer.from(file.replace(gmac, '0'.repeat(32)), 'latin1')).final()
  assert.equal(gmac, cipher.getAuthTag().toString('hex'))
})
