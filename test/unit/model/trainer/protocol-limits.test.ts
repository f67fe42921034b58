/** The limits that src/model/trainer/README.md states. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { maxMessageLength, parseScriptMessage, splitLines } from '../../../../src/model/trainer/messages.ts'
import { placeTensors } from '../../../../src/model/trainer/script-tensors.ts'

const tensorsOf = (sizes: number[]) => sizes.map((size, i) => ({ name: `t${i}`, shape: [size] }))
const helloLine = (fields: object) =>
  JSON.stringify({ kind: 'hello', version: 1, tensors: tensorsOf([1]), ...fields })

function isAccepted(line: string): boolean {
  const message = parseScriptMessage(line)
  if (typeof message === 'string' || message.kind !== 'hello') return false
  return typeof placeTensors(message, false) !== 'string'
}

test('a model may have 500,000,000 parameters', () => {
  assert.ok(isAccepted(helloLine({ tensors: tensorsOf([499_999_999, 1]) })))
  assert.ok(!isAccepted(helloLine({ tensors: tensorsOf([499_999_999, 2]) })))

  const hello = parseScriptMessage(helloLine({ tensors: tensorsOf([499_999_999, 2]) }))
  assert.ok(typeof hello !== 'string' && hello.kind === 'hello')
  assert.match(`${placeTensors(hello, false)}`, /not 1 to 500000000. Freeze/)
})

test('a model may have 50,000 tensors', () => {
  const lineWith = (count: number) => helloLine({ tensors: tensorsOf(Array(count).fill(1)) })
  assert.ok(isAccepted(lineWith(50_000)))
  assert.match(`${parseScriptMessage(lineWith(50_001))}`, /more than 50000 tensors. Freeze/)
})

test('common statistics may have 10,000 columns', () => {
  const lineWith = (length: number) => {
    const ones = Array.from({ length }, () => 1)
    return helloLine({ statistics: { columns: ones.map((_, i) => `c${i}`), mean: ones, std: ones } })
  }
  assert.ok(isAccepted(lineWith(10_000)))
  assert.ok(!isAccepted(lineWith(10_001)))
})

test('a message may have 40 MiB, and an unknown field is ignored', () => {
  const isReceived = (bytes: number) => {
    const padding = 'x'.repeat(bytes - helloLine({ padding: '' }).length)
    const line = helloLine({ padding })
    const lines: string[] = []
    const receive = splitLines(maxMessageLength, (one) => lines.push(one))
    for (const piece of [line.slice(0, -1), '}\n']) receive(piece)
    return lines.length === 1 && lines.every(isAccepted)
  }
  assert.ok(isReceived(40 * 2 ** 20))
  assert.ok(!isReceived(40 * 2 ** 20 + 2))
})
