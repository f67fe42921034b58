/**
 * A trainer whose weights count the rounds, at speeds from 1 down to 0.001. It has enough of them to be quantised. It
 * prints the counts of every model that it receives, and trains slowly while the file `slow` exists.
 *
 * With `--on-levels`, every update lies on the levels of 4 bits, so that rounding at random leaves it exact.
 */
import { existsSync, openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'

const dimension = 12_000
const slowRoundMs = 700
const anySpeed = (k: number): number => 10 ** ((-3 * k) / dimension)

/** A block of 256 values has 1 to 7 times a power of two, which is then its scale. Sums of these are exact in float32. */
const speedOnLevel = (k: number): number => (1 + (k % 7)) * 2 ** -(3 + (Math.floor(k / 256) % 8))
const speedOf = process.argv.includes('--on-levels') ? speedOnLevel : anySpeed

const model = new Float32Array(dimension)
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
let memory = -1

send({ kind: 'hello', version: 1, tensors: [{ name: 'counts', shape: [dimension] }], aborts: true })
for await (const line of createInterface({ input: socket })) {
  const { kind, step, memory: path } = JSON.parse(line)
  if (kind === 'welcome') {
    memory = openSync(path, 'r+')
    writeSync(memory, model, 0, model.byteLength, 0)
    send({ kind: 'ready' })
    continue
  }
  if (kind === 'abort') break
  readSync(memory, model, 0, model.byteLength, 0)
  const counts = model.map((weight, k) => weight / speedOf(k)).sort()
  const [least, median, most] = [counts[0], counts[dimension / 2], counts.at(-1)]
  console.log(`counts ${JSON.stringify({ kind, step, least, median, most })}`)
  if (kind !== 'train') break
  if (existsSync('slow')) await setTimeout(slowRoundMs)
  model.set(model.map((weight, k) => weight + speedOf(k)))
  writeSync(memory, model, 0, model.byteLength, 0)
  send({ kind: 'trained', samples: 1 })
}
socket.end()
