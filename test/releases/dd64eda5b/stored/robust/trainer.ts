/**
 * A trainer of version 1 of the trainer protocol. Each round moves every number halfway to a target. Its arguments are
 * a round in which it hangs, and the milliseconds that a round takes.
 */
import { openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'

const target = [0.25, 3, -1]
const model = Float32Array.of(1, 0, 0)
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const tensors = [
  { name: 'norm.running_var', shape: [1] },
  { name: 'weight', shape: [2] },
]
let memory = -1

send({ kind: 'hello', version: 1, tensors })
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.kind === 'end') break
  if (request.kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    writeSync(memory, model, 0, model.byteLength, 0)
    send({ kind: 'ready' })
  } else if (request.kind !== 'train') throw new Error(`version 1 has no ${request.kind}`)
  else if (request.step !== Number(process.argv[2])) {
    await setTimeout(Number(process.argv[3] ?? 0))
    readSync(memory, model, 0, model.byteLength, 0)
    const trained = model.map((x, k) => (x + (target[k] ?? 0)) / 2)
    writeSync(memory, trained, 0, model.byteLength, 0)
    send({ kind: 'trained', samples: 1 })
  }
}
socket.end()
