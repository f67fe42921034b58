/**
 * A training script for studies, over the plain trainer protocol. Each round adds `config.step` to its only parameter.
 * It starts from a random value, and appends what it sees to `events` in its working directory.
 */
import { appendFileSync, existsSync, openSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

const config = JSON.parse(process.env.MEDOID_CONFIG)
const isPrivate = config.mode === 'private'
const socket = connect(process.env.MEDOID_SOCKET)
const send = (message) => socket.write(`${JSON.stringify(message)}\n`)
const model = Float32Array.of(isPrivate ? 0 : Math.random())
let memory
let rounds = 0

send({
  kind: 'hello',
  version: 1,
  tensors: [{ name: 'x', shape: [1] }],
  evaluates: config.evaluates === true,
  ...(isPrivate && { private: true, records: 1000 }),
})
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line)
  if (request.kind === 'welcome') {
    memory = openSync(request.memory, 'r+')
    writeSync(memory, model, 0, 4, 0)
    send({ kind: 'ready' })
    continue
  }
  readSync(memory, model, 0, 4, 0)
  appendFileSync(
    'events',
    `${JSON.stringify({ kind: request.kind, x: model[0], mode: config.mode, member: process.env.MEDOID_MEMBER, time: Date.now() })}\n`,
  )
  if (request.kind === 'end') break
  if (request.kind === 'evaluate') {
    send({ kind: 'evaluated', samples: 50, metrics: { loss: model[0] } })
    continue
  }
  if (config.mode === 'crash' && process.env.MEDOID_MEMBER === '2') throw new Error('no such patient')
  rounds++
  while (config.mode === 'hold' && rounds > 1 && !existsSync('release')) await sleep(100)
  model[0] += config.step
  writeSync(memory, model, 0, 4, 0)
  send({ kind: 'trained', samples: 1 })
}
socket.end()
