/**
 * A training script with a size, whose rounds take the given milliseconds; the last value repeats. In a round with the
 * value `fail` it exits, and with any other word it answers once its state directory has a file of that name. It writes its
 * rounds to the file `rounds` when it gets the final model. Its training loss is 1, and its test loss is 7.
 */
import { existsSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'

const { MEDOID_SOCKET = '', MEDOID_STATE = '' } = process.env
const [size, ...times] = process.argv.slice(2)
const socket = connect(MEDOID_SOCKET)
const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`)
const rounds: number[] = []
let memory = -1

send({ kind: 'hello', version: 1, tensors: [{ name: 'x', shape: [1] }], evaluates: true })
for await (const line of createInterface({ input: socket })) {
  const { kind, round, ...request } = JSON.parse(line)
  if (kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    send({ kind: 'ready' })
  } else if (kind === 'evaluate') send({ kind: 'evaluated', samples: 5, metrics: { loss: 7 } })
  else if (kind === 'train') {
    const time = times[round - 1] ?? times.at(-1) ?? '0'
    if (time === 'fail') process.exit(1)
    if (/^\d+$/.test(time)) await setTimeout(Number(time))
    else while (!existsSync(join(MEDOID_STATE, time))) await setTimeout(100)
    writeSync(memory, Float32Array.of(round), 0, 4, 0)
    rounds.push(round)
    send({ kind: 'trained', samples: Number(size), metrics: { loss: 1 } })
  } else break
}
writeFileSync(join(MEDOID_STATE, 'rounds'), rounds.join(' '))
socket.end()
