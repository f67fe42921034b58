/**
 * A trainer with a running variance between its two parameters. Its argument is `Behaviour` as JSON. It prints its
 * environment and each message that it receives, with the model in the shared memory.
 */
import { openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

export interface Behaviour {
  /** Added to `hello`, and to each `trained`. */
  readonly hello?: object
  readonly trained?: object
  /** What each round adds to the parameters. Each member adds its number times this. @default 0.1 */
  readonly change?: number
  /** What the script sends as its variance. @default a hundredth of the received one */
  readonly variance?: number
  readonly first?: number
  readonly hangsAt?: number
}

const behaviour: Behaviour = JSON.parse(process.argv[2] ?? '{}')
const { change = 0.1, first = 0 } = behaviour
const { MEDOID_MEMBER = '1', MEDOID_NAME, MEDOID_STATE, MEDOID_DATASET, MEDOID_TENSORS } = process.env
if (process.env.MEDOID_SHARES) console.log('MEDOID_SHARES', process.env.MEDOID_SHARES)
console.log(JSON.stringify({ MEDOID_MEMBER, MEDOID_NAME, MEDOID_STATE, MEDOID_DATASET, MEDOID_TENSORS }))
const model = Float32Array.of(first, 1, 0)
const socket = connect(process.env.MEDOID_SOCKET ?? '')
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const tensors = ['a', 'norm.running_var', 'b'].map((name) => ({ name, shape: [1] }))
let memory = -1

send({ kind: 'hello', version: 1, tensors, aborts: true, ...behaviour.hello })
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    writeSync(memory, model, 0, model.byteLength, 0)
    send({ kind: 'ready' })
    continue
  }
  readSync(memory, model, 0, model.byteLength, 0)
  console.log(line, `as ${MEDOID_MEMBER} with variance ${model[1]}`)
  if (request.kind !== 'train') break
  if (request.step === behaviour.hangsAt) continue
  const [a = 0, variance = 0, b = 0] = model
  const step = change * Number(MEDOID_MEMBER)
  model.set([a + step, behaviour.variance ?? variance / 100, b - step / 30])
  writeSync(memory, model, 0, model.byteLength, 0)
  send({ kind: 'trained', ...behaviour.trained })
}
socket.end()
