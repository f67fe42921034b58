/**
 * A training script (docs/guides/scripts.md) that a test can hold. Each step moves all parameters halfway to a target.
 * It reports its last parameter as the loss.
 * Arguments: the target, and a directory. Step k waits while the directory has a file `hold-k`.
 */
import { existsSync, openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'

const [target = '0', directory = ''] = process.argv.slice(2)
/** Even in 4 bits too large for an announcement, so members pull it from each other. */
const model = new Float32Array(140_000)
const socket = connect(process.env.MEDOID_SOCKET ?? '').on('close', () => process.exit())
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
let memory = -1

send({ kind: 'hello', version: 1, tensors: [{ name: 'x', shape: [model.length] }], evaluates: true })
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.kind === 'end') break
  if (request.kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    writeSync(memory, model, 0, model.byteLength, 0)
    send({ kind: 'ready' })
    continue
  }
  readSync(memory, model, 0, model.byteLength, 0)
  if (request.kind === 'evaluate') {
    send({ kind: 'evaluated', samples: 1, metrics: { loss: model.at(-1) } })
    continue
  }
  while (existsSync(join(directory, `hold-${request.round}`))) await setTimeout(100)
  writeSync(
    memory,
    model.map((x) => (x + Number(target)) / 2),
    0,
    model.byteLength,
    0,
  )
  send({ kind: 'trained', samples: 1 })
}
socket.end()
