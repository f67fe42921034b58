/** One member that runs `CommittedRounds`, among scripted ones. All members send the same update, which moves nothing. */

import assert from 'node:assert/strict'
import type { Progress } from '../../../../../src/agreement/step-report.ts'
import { streamedF32 } from '../../../../../src/messaging/codec.ts'
import { Attendance } from '../../../../../src/messaging/deadlines/attendance.ts'
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import type { RoundWaiting } from '../../../../../src/messaging/waiting/interfaces.ts'
import type { Wait } from '../../../../../src/messaging/waiting/round-wait.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { CommittedRounds } from '../../../../../src/protocols/local-steps/commitments/committed-rounds.ts'
import { roundTimes } from '../../../../../src/protocols/local-steps/commitments/round-times.ts'
import type { SealedUpdate, WaitIfCutOff } from '../../../../../src/protocols/local-steps/round-exchange.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { PublishedPositions } from '../../../../../src/protocols/local-steps/updates/positions.ts'
import { updateFormatOf } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import type { RunOptions } from '../../../../../src/protocols/protocol.ts'
import { limited } from '../../../messaging/waiting/example-times.ts'
import { planOf } from '../../protocol-swarm.ts'
import {
  a,
  commitmentOf,
  evaluator,
  listOf,
  ScriptedSwarm,
  tagOf,
  tolerance,
  trainers,
} from './scripted-swarm.ts'

const bits = 8
const plan = {
  ...planOf({ protocol: 'local-steps', n: 5, f: 1, steps: 20 }),
  ...tolerance,
  commitReveal: true,
}
/** A byte for each millisecond makes all times whole numbers. */
const settings = { ...limited, minMbitPerSecond: 0.008 }
export const { updatesMs: X, modelsMs: Y } = roundTimes(settings, plan, bits)

export const model = new Float32Array(plan.dimension)
export const modelCodec = streamedF32(plan.dimension)

interface Setup {
  readonly self?: string
  readonly waiting?: Partial<RoundWaiting>
  readonly options?: Partial<RunOptions>
  readonly waitIfCutOff?: WaitIfCutOff
}

/** Returns an object that gets the result of `promise`, so that a test can also see that there is none yet. */
export function outcomeOf<T>(promise: Promise<T>): { value?: T; error?: unknown } {
  const outcome = {}
  promise.then(
    (value) => Object.assign(outcome, { value }),
    (error) => Object.assign(outcome, { error }),
  )
  return outcome
}

/** Records the kind of each message, and the kind and the recipient of each request. */
function recording(network: Mesh, sent: string[], asked: string[]): Mesh {
  return wrapMesh(network, {
    publish(tag, payload, options) {
      sent.push(tag.kind)
      return network.publish(tag, payload, options)
    },
    ask(peer, tag, options) {
      asked.push(`${tag.kind} ${peer}`)
      return network.ask(peer, tag, options)
    },
  })
}

export async function scriptedRounds({
  self = a,
  waiting,
  options,
  waitIfCutOff = async () => false,
}: Setup = {}) {
  const swarm = new ScriptedSwarm()
  const sent: string[] = []
  const asked: string[] = []
  const latest: { wait?: Wait | undefined; progress?: Progress } = {}
  const mesh = recording(swarm.meshOf(self), sent, asked)
  const store = memoryStore(plan.dimension, updateFormatOf(bits, plan))
  const positions = new PublishedPositions(mesh, await store.adopt(model), store, plan.evaluators, true)
  const update = (await positions.encodeMove(model))?.slice() ?? assert.fail()
  const { signal } = new AbortController()
  const onWait = (wait: Wait | undefined) => Object.assign(latest, { wait })
  const rounds = new CommittedRounds(mesh, positions, {
    ...plan,
    bits,
    steps: 20,
    window: 20,
    signal,
    wait: {
      policy: 'synchronous',
      deadlineMs: 1,
      attendance: new Attendance(2),
      rounds: { settings, onWait, ...waiting },
    },
    onProgress: (progress) => Object.assign(latest, { progress }),
    ...options,
  })
  void positions.follow(signal)

  const commit = async (senders: readonly string[], step = 1) => {
    for (const peer of senders) await swarm.send([peer], 'commit', commitmentOf(update, peer, step), step)
  }
  const close = (senders: readonly string[], step = 1, listed = trainers) =>
    swarm.sendClosings(senders, listOf(update, listed, step), step)
  const reveal = (senders: readonly string[], step = 1) => swarm.send(senders, 'update', update, step)

  /** Lets the member train in no time, and commit. */
  const begin = async (step = 1, joined?: number) => {
    rounds.beginTraining(step, joined)
    rounds.endTraining()
    const exchange = ({ commit, reveal }: SealedUpdate) => commit().then(() => reveal(waitIfCutOff))
    const outcome = outcomeOf(rounds.seal(step, update).then(exchange))
    await swarm.passUntil()
    return outcome
  }

  /** Runs a round in which all others answer at `time`. */
  const complete = async (step = 1, time?: number) => {
    const others = [...trainers, evaluator].filter((peer) => peer !== self)
    const outcome = await begin(step)
    await swarm.passUntil(time)
    for (const send of [commit, close, reveal]) await send(others, step)
    assert.deepEqual(outcome, { value: true })
  }

  /** Starts an exchange of models after the first round. */
  const exchangeModels = async () => {
    const outcome = outcomeOf(
      rounds.agreeAfter(
        1,
        async ({ exchange }) =>
          (await exchange?.(mesh, tagOf('model'), model, modelCodec)) ?? assert.fail('no models'),
      ),
    )
    await swarm.passUntil()
    return outcome
  }

  return {
    swarm,
    rounds,
    positions,
    update,
    sent,
    asked,
    latest,
    commit,
    close,
    reveal,
    begin,
    complete,
    exchangeModels,
  }
}
