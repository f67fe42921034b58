/**
 * The control socket. The owner of a daemon uses it to request the daemon's status, and to vote on the roster, the
 * patience and the end. It is a unix socket that only the owner can open. Request and answer are one line of JSON each:
 *
 * -> {"ask":"status"}
 * <- {"pid":4711,"peer":"12D3KooW...",...}
 */

import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { hostname } from 'node:os'
import * as z from 'zod'
import type { Proposal } from '../../peer/membership/roster-change.ts'
import { noteSchema, voteSchema } from '../../peer/services/member-notes.ts'
import { type DaemonStatus, statusSchema } from '../../results/status/status.ts'
import { CodedError, isCodedError, printable } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'
import {
  type ChangeRequest,
  changeRequestSchema,
  isInUse,
  type LockHolder,
  readLockHolder,
} from '../state/state-directory.ts'

const requestSchema = z.discriminatedUnion('ask', [
  z.strictObject({ ask: z.literal('status') }),
  z.strictObject({ ask: z.literal('change'), change: changeRequestSchema }),
  z.strictObject({ ask: z.literal('withdrawal'), id: z.string() }),
  z.strictObject({ ask: z.literal('patience'), ms: voteSchema }),
  z.strictObject({ ask: z.literal('round-limit'), ms: noteSchema.shape.limitVoteMs }),
  z.strictObject({ ask: z.literal('end'), isWanted: z.boolean() }),
])

const changeAnswerSchema = z.object({
  id: z.string(),
  isDecided: z.boolean(),
  /** How many members have voted for the change, while it is undecided. It passes with `needed` votes. */
  signed: z.number(),
  needed: z.number(),
  /** A sentence that says what is proven for the swarm once the change is applied. */
  standing: z.string(),
  outsideProof: z.boolean().optional(),
})
export type ChangeAnswer = z.infer<typeof changeAnswerSchema>

const refusalSchema = z.object({ error: z.string(), code: z.string() })

/** Handles the operator's requests to vote for a roster change, on the patience or on the end, or to withdraw a vote. */
export interface RosterControl {
  request(request: ChangeRequest): Promise<ChangeAnswer>
  withdraw(id: string): Promise<void>
  votePatience(ms: number | null): Promise<void>
  voteRoundLimit(ms: number | undefined): Promise<void>
  voteEnd(isWanted: boolean): Promise<void>
}

const maxRequestLength = 1024
const maxConnections = 16
const timeoutMs = 5_000
/** The time limit for a request to vote. It is long, because the daemon answers only after the vote is on disk. */
const voteTimeoutMs = 120_000

export interface ControlSocket {
  /** Until this call, votes are refused, because the swarm has no roster yet. */
  acceptVotes(handler: RosterControl): void
  close(): Promise<void>
}

/** Opens the control socket at `path`, which answers status requests and takes the operator's votes. */
export async function serveControl(path: string, status: () => DaemonStatus): Promise<ControlSocket> {
  let roster: RosterControl | undefined
  const server = createServer((socket) => answerRequest(socket, (line) => reply(line, status, roster)))
  server.maxConnections = maxConnections
  // `listen` creates the socket. This mask prevents other users from opening it, even for a moment.
  const mask = process.umask(0o177)
  try {
    server.listen(path)
  } finally {
    process.umask(mask)
  }
  await once(server, 'listening')
  // Ignore connections that cannot be accepted, for example because too many files are open.
  server.on('error', () => {})
  return {
    acceptVotes(handler) {
      roster = handler
    },
    async close() {
      server.close()
      await once(server, 'close')
    },
  }
}

function answerRequest(socket: Socket, reply: (line: string) => Promise<unknown>): void {
  socket.setTimeout(timeoutMs).on('timeout', () => socket.destroy())
  // Without this handler, a client that disconnects would end the daemon.
  socket.on('error', () => socket.destroy())
  let request = ''
  socket.setEncoding('utf8')
  socket.on('data', (text: string) => {
    if (request.includes('\n')) return
    request += text
    if (request.length > maxRequestLength) socket.destroy()
    else if (request.includes('\n')) {
      socket.setTimeout(0)
      void reply(request).then((answer) => socket.setTimeout(timeoutMs).end(`${JSON.stringify(answer)}\n`))
    }
  })
}

async function reply(
  line: string,
  status: () => DaemonStatus,
  roster: RosterControl | undefined,
): Promise<unknown> {
  try {
    const request = requestSchema.parse(JSON.parse(line))
    if (request.ask === 'status') return status()
    if (roster === undefined)
      throw daemonError({
        code: 'DAEMON_BAD_CHANGE',
        reason: 'this member has no roster yet, and takes no vote of any kind until it has one',
      })
    if (request.ask === 'change') return await roster.request(request.change)
    if (request.ask === 'end') await roster.voteEnd(request.isWanted)
    else if (request.ask === 'round-limit') await roster.voteRoundLimit(request.ms)
    else await (request.ask === 'patience' ? roster.votePatience(request.ms) : roster.withdraw(request.id))
    return {}
  } catch (error) {
    if (isCodedError(error)) return { error: error.message.slice(`${error.code}: `.length), code: error.code }
    return { error: 'the request is invalid; try {"ask":"status"}' }
  }
}

/**
 * Requests the status of the daemon that runs in the state directory `data`.
 *
 * @throws DAEMON_NOT_RUNNING, DAEMON_NO_ANSWER
 */
export async function askStatus(data: string): Promise<DaemonStatus> {
  return ask(data, { ask: 'status' }, statusSchema)
}

/**
 * Asks the daemon that uses the state directory `data` to vote for a change of the roster.
 *
 * @throws DAEMON_BAD_CHANGE, DAEMON_WEAKER_ROSTER, the guard's errors, and those of `askStatus`
 */
export async function askChange(
  data: string,
  proposal: Proposal,
  { outsideProof = false } = {},
): Promise<ChangeAnswer> {
  return ask(data, { ask: 'change', change: { proposal, outsideProof } }, changeAnswerSchema)
}

/**
 * Asks the daemon in the state directory `data` to withdraw a vote.
 *
 * @throws DAEMON_BAD_CHANGE, and the errors of `askStatus`
 */
export async function askWithdrawal(data: string, id: string): Promise<void> {
  await ask(data, { ask: 'withdrawal', id }, z.strictObject({}))
}

/**
 * Asks the daemon in the state directory `data` to vote for this much extra time for working members; null withdraws.
 *
 * @throws DAEMON_BAD_CHANGE, and the errors of `askStatus`
 */
export async function askPatience(data: string, ms: number | null): Promise<void> {
  await ask(data, { ask: 'patience', ms }, z.strictObject({}))
}

/** Casts the vote on the limit of a round; undefined withdraws it. Throws like `askPatience`. */
export async function askRoundLimit(data: string, ms: number | undefined): Promise<void> {
  await ask(data, { ask: 'round-limit', ms }, z.strictObject({}))
}

/** Casts or withdraws the vote for an early end. @throws DAEMON_CANNOT_END, and the errors of `askPatience` */
export async function askEnd(data: string, isWanted: boolean): Promise<void> {
  await ask(data, { ask: 'end', isWanted }, z.strictObject({}))
}

async function ask<T>(
  data: string,
  request: z.infer<typeof requestSchema>,
  schema: z.ZodType<T>,
): Promise<T> {
  const holder = await readLockHolder(data)
  if (holder === undefined) throw daemonError({ code: 'DAEMON_NOT_RUNNING', data })
  try {
    const limitMs = request.ask === 'status' ? timeoutMs : voteTimeoutMs
    const answer = JSON.parse(await sendRequest(holder.socket, JSON.stringify(request), limitMs))
    const { data: refusal } = refusalSchema.safeParse(answer)
    if (refusal !== undefined) throw new CodedError({ code: refusal.code }, refusal.error)
    return schema.parse(answer)
  } catch (cause) {
    if (isCodedError(cause)) throw cause
    if (cause instanceof Error && 'code' in cause && notListening.has(String(cause.code)))
      throw explainSilence(data, holder) ?? daemonError({ code: 'DAEMON_NOT_RUNNING', data }, { cause })
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw daemonError({ code: 'DAEMON_NO_ANSWER', data, reason }, { cause })
  }
}

/**
 * Returns the error for a peer that may run although its socket takes no connection; undefined if it has surely ended.
 */
export function explainSilence(data: string, { pid, host }: LockHolder): CodedError | undefined {
  const reason = `it was started on ${printable(host)}, as process ${pid}, and may still run. Ask on that machine`
  // Without the lock it has probably ended, as in a replaced container. But some network disks have no locks.
  if (host !== hostname())
    return isInUse(data)
      ? daemonError({ code: 'DAEMON_NO_ANSWER', data, reason })
      : new CodedError({ code: 'DAEMON_NOT_RUNNING', data }, `No daemon answers in ${data}: ${reason}.`)
  // Testing the lock takes it for a moment, which would refuse a peer that restarts just then.
  if (!(processExists(pid) && isInUse(data))) return undefined
  const sentence = `Process ${pid} holds ${data}, but cannot be reached. It is starting or stopping, or its socket is in a container.`
  // Programs poll by this code while a peer starts.
  return new CodedError({ code: 'DAEMON_NOT_RUNNING', data }, sentence)
}

function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** Error codes of connections to a socket whose process has ended. */
const notListening = new Set(['ECONNREFUSED', 'ENOENT'])

async function sendRequest(path: string, request: string, limitMs: number): Promise<string> {
  const socket = connect(path).setEncoding('utf8')
  socket.setTimeout(limitMs, () => socket.destroy(new Error(`no answer within ${limitMs} ms`)))
  socket.write(`${request}\n`)
  let answer = ''
  for await (const part of socket) answer += part
  return answer
}
