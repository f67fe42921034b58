/** A script that lists a buffer first. If asked, it appends the gradients that its argument has for each objective. */
import { openSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

export interface Probed {
  /** In the order of the shared memory. Each is multiplied by the step. null stands for NaN. */
  readonly gradients: Readonly<Record<string, readonly (number | null)[]>>
  readonly isPrivate?: boolean
}

const { gradients, isPrivate = false }: Probed = JSON.parse(process.argv[2] ?? '')
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const tensors = [
  { name: 'mean', shape: [1], buffer: !isPrivate },
  { name: 'weight', shape: [2] },
]
let memory = -1

send({ kind: 'hello', version: 1, tensors, private: isPrivate, records: 1 })
for await (const line of createInterface({ input: socket })) {
  const { kind, step, probe, ...request } = JSON.parse(line)
  if (kind === 'end') break
  if (kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    send({ kind: 'ready' })
  } else if (probe) {
    const values = Float32Array.from(Object.values(gradients).flat(), (x) => step * (x ?? Number.NaN))
    writeSync(memory, values, 0, values.byteLength, 12)
    send({ kind: 'trained', samples: 1, gradients: Object.keys(gradients) })
  } else send({ kind: 'trained', samples: 0 })
}
socket.end()
