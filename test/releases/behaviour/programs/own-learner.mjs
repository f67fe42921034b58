// A program that trains learners of its own.
import { resolveSwarm, runDaemon } from 'medoid'

const shaped = {}

class Mean {
  dimension = 1
  w = 0
  closed = 0
  async gradient(options) {
    shaped.gradient ??= { ...options, into: undefined }
    return Float32Array.of(this.w - 3)
  }
  async apply(direction, step) {
    shaped.apply ??= { step }
    this.w -= 0.5 * direction[0]
  }
  async parameters() {
    return Float32Array.of(this.w)
  }
  async load(values) {
    this.w = values[0]
  }
  async evaluate() {
    return { loss: (this.w - 3) ** 2, accuracy: 0, samples: 500 }
  }
  async close() {
    this.closed++
  }
}

/** A learner may have fields of any name, also of one that a later release adds to the interface. */
function withEveryField(learner) {
  const isFree = (name) => typeof name === 'string' && !['takeSteps', 'readInPlace'].includes(name)
  return new Proxy(learner, { get: (own, name) => own[name] ?? (isFree(name) ? 500 : undefined) })
}

async function train(data, protocol, learner) {
  const swarm = resolveSwarm({
    n: 1,
    f: 0,
    model: 1,
    training: { steps: 3, momentum: 0 },
    agreement: { protocol },
  })
  const report = await runDaemon({
    data,
    origin: { kind: 'found', swarm },
    learner,
    listen: ['/ip4/127.0.0.1/tcp/0'],
  })
  shaped.report ??= report
  return `w = ${learner.w.toFixed(2)} after ${report.step} steps, closed ${learner.closed} times`
}

const exact = {
  'local-steps': await train('a', 'local-steps', new Mean()),
  learn: await train('b', 'learn', new Mean()),
  'with every field': await train('c', 'local-steps', withEveryField(new Mean())).catch(({ name }) => name),
}
console.log(JSON.stringify({ exact, shaped }))
