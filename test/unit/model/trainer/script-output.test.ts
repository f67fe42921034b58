import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { ScriptOutput } from '../../../../src/model/trainer/script-output.ts'

test("a tab in a script's output becomes a space, and other control characters a question mark", async () => {
  const lines: string[] = []
  const stream = Readable.from(['Epoch: 1\tLoss: 2.3\u0007\n'], { objectMode: false })
  new ScriptOutput((line) => lines.push(line)).read(stream)
  await once(stream, 'end')
  assert.deepEqual(lines, ['Epoch: 1 Loss: 2.3?'])
})
