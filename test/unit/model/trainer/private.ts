/**
 * A script that declares itself private, over the plain protocol of src/model/trainer/README.md. It appends each request to train to
 * the file `requests` in its state directory, dies at the third, and hangs at the fifth. With the argument `buffer`, it
 * lists a buffer. With `broken`, it dies at every request. With `sound`, it answers them all, and
 * with `sound unseeded` each start has another model.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

const requests = join(process.env.MEDOID_STATE ?? '', 'requests')
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const tensors = [{ name: 'weight', shape: [2], buffer: process.argv[2] === 'buffer' }]
send({ kind: 'hello', version: 1, tensors, private: true, records: 1000 })
for await (const line of createInterface({ input: socket })) {
  const { kind, memory } = JSON.parse(line)
  if (kind === 'end') break
  if (kind === 'welcome' && process.argv[3] === 'unseeded')
    writeFileSync(memory, Float32Array.of(process.pid, 0), { flag: 'r+' })
  if (kind === 'train' && process.argv[2] !== 'sound') {
    appendFileSync(requests, `${line}\n`)
    const count = readFileSync(requests, 'utf8').split('\n').length - 1
    if (count === 3 || process.argv[2] === 'broken') process.exit(1)
    if (count === 5) {
      console.log('hanging')
      continue
    }
  }
  send(
    kind === 'welcome' ? { kind: 'ready' } : { kind: 'trained', samples: 1000, metrics: { accuracy: 0.125 } },
  )
}
socket.end()
