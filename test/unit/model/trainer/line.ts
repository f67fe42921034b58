/**
 * `line.py` in TypeScript, over the plain protocol of src/model/trainer/README.md. Arguments: an error of the measurements, a file, and what
 * the script does wrong in its third step if that file is absent.
 */
import { existsSync, ftruncateSync, openSync, readSync, writeFileSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

const [error = '0', marker = '', fault = 'die'] = process.argv.slice(2)
const points = [-1, -0.5, 0.5, 1].map((x) => ({ x, y: 3 * x - 1 + Number(error) }))
const model = new Float32Array(2)
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const wasFaulty = marker === '' || existsSync(marker)
const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length
let memory = -1
let steps = 0

function errors() {
  const [a = 0, b = 0] = model
  return points.map(({ x, y }) => ({ x, e: a * x + b - y }))
}

function train(): void {
  for (let i = 0; i < 2; i++) {
    const now = errors()
    model[0] = (model[0] ?? 0) - 0.5 * mean(now.map(({ x, e }) => x * e))
    model[1] = (model[1] ?? 0) - 0.5 * mean(now.map(({ e }) => e))
  }
}

const faults: Readonly<Record<string, () => void>> = {
  die: () => process.kill(process.pid, 'SIGKILL'),
  rename: () => process.kill(process.pid, 'SIGKILL'),
  exit: () => process.exit(0),
  throw: () => {
    throw new Error('no more memory')
  },
  hang: () => {},
  'no json': () => socket.write('trained\n'),
  'wrong message': () => send({ kind: 'ready' }),
  'short memory': () => {
    ftruncateSync(memory, 4)
    send({ kind: 'trained' })
  },
  'not finite': () => {
    writeSync(memory, new Float32Array([0, Number.NaN]), 0, 8, 0)
    send({ kind: 'trained' })
  },
}

/** With the fault `rename`, the script dies in its third step, and has another tensor when it starts next. */
const isRenamed = fault === 'rename' && wasFaulty && !existsSync(`${marker} twice`)
if (isRenamed) writeFileSync(`${marker} twice`, '')
const tensors = [
  { name: isRenamed ? 'other' : 'slope', shape: [1] },
  { name: 'offset', shape: [1] },
]
send({ kind: 'hello', version: 1, tensors, evaluates: true })
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    writeSync(memory, model, 0, 8, 0)
    send({ kind: 'ready' })
    continue
  }
  readSync(memory, model, 0, 8, 0)
  if (request.kind === 'end') break
  if (request.kind === 'evaluate') {
    send({ kind: 'evaluated', samples: 4, metrics: { loss: mean(errors().map(({ e }) => e * e)) / 2 } })
    continue
  }
  steps += 1
  if (steps === 3 && !wasFaulty) {
    writeFileSync(marker, '')
    faults[fault]?.()
    continue
  }
  train()
  writeSync(memory, model, 0, 8, 0)
  send({ kind: 'trained', samples: 4 })
}
socket.end()
