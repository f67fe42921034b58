/** A training script that costs almost nothing: it pulls the model halfway to a target, and adds noise. */
import { openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { seededRandom } from '../../src/util/prng.ts'

const [d = 0, member = 0] = process.argv.slice(2).map(Number)
const length = 2 ** 16
const normals = (seed: number, count: number) => {
  const random = seededRandom(seed, 'trainer')
  return Float32Array.from({ length: count }, () => random.normal())
}
const [target, noise, block] = [normals(0, length), normals(1 + member, 2 * length), new Float32Array(length)]

function train(file: number, round: number): void {
  for (let from = 0; from < d; from += length) {
    const count = Math.min(length, d - from)
    const shift = (7919 * round + from / length) % length
    readSync(file, block, 0, 4 * count, 4 * from)
    for (let i = 0; i < count; i++)
      block[i] = 0.5 * ((block[i] as number) + (target[i] as number)) + 0.05 * (noise[i + shift] as number)
    writeSync(file, block, 0, 4 * count, 4 * from)
  }
}

const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
send({ kind: 'hello', version: 1, tensors: [{ name: 'w', shape: [d] }], evaluates: false })
let file = -1
for await (const line of createInterface({ input: socket })) {
  const { kind, memory, round } = JSON.parse(line)
  if (kind === 'welcome') file = openSync(memory, 'r+')
  else if (kind === 'train') train(file, round)
  else break
  send(kind === 'welcome' ? { kind: 'ready' } : { kind: 'trained', samples: 1 })
}
socket.destroy()
