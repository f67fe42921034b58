/**
 * The founder has one port. Between runs its supervisor listens there, and during a run that run's `medoid up` does.
 * That process passes the sites' polls on to the supervisor, over their IPC channel.
 */
import type { ChildProcess } from 'node:child_process'
import type { AnswerPoll } from '../peer/services/study-channel.ts'

interface RelayedPoll {
  readonly id: number
  readonly poll: string
  readonly caller: string
}

interface RelayedAnswer {
  readonly id: number
  readonly answer: string | undefined
}

/** Bounds the memory that strangers can take while the supervisor is slow. A site whose poll is dropped asks again. */
const maxPending = 64

/** The side of `medoid up`. */
export function relayPollsToSupervisor(): AnswerPoll {
  const pending = new Map<number, (answer: string | undefined) => void>()
  const settle = ({ id, answer }: RelayedAnswer) => {
    pending.get(id)?.(answer)
    pending.delete(id)
  }
  process.on('message', settle)
  let lastId = 0
  return async (poll, caller) => {
    if (!process.connected || pending.size >= maxPending) return undefined
    const id = ++lastId
    return new Promise((resolve) => {
      pending.set(id, resolve)
      process.send?.({ id, poll, caller } satisfies RelayedPoll, (error: Error | null) => {
        if (error) settle({ id, answer: undefined })
      })
    })
  }
}

/** The side of the supervisor. */
export function answerRelayedPolls(child: ChildProcess, answerPoll: AnswerPoll): void {
  child.on('message', async ({ id, poll, caller }: RelayedPoll) => {
    const answer = await answerPoll(poll, caller).catch(() => undefined)
    // The send fails if the run has just ended. The site then asks again.
    child.send({ id, answer } satisfies RelayedAnswer, () => {})
  })
}
