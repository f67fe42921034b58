/**
 * The state directory of a peer:
 *
 *     format.json         the format version of all these files, and the version of medoid that introduced it here
 *     identity.key        the private key, which is the peer's identity
 *     floor.json          a step number: this peer has published nothing for later steps
 *     swarm.json          the swarm document, the roster, the members' addresses, and whether training started
 *     changes.json        the changes of the roster, and the changes that this peer votes for
 *     names.json          the members' names, with their signatures
 *     end.json            whether this peer votes to end the run early
 *     member-ips.json     the IP address from which each member last connected
 *     options.json        the options of the last `medoid up`
 *     privacy.json        in a private swarm: where the ledger of the data lies, and the member's own epsilon
 *     privacy.ledger      in a private swarm on the public MNIST data: the ledger
 *     isolated-records    in a private swarm: empty; absent if the run began with a release that did not isolate records
 *     first-model.onnx    the first model of the run; absent for the models of the demo
 *     first-model.bin     the same for a script, as one vector of float32
 *     data-facts.json     the facts about the data that all members share: means, categories, vocabulary
 *     data-facts.json.<roster>.sent  what this peer has sent so far in the agreement on these facts
 *     model.safetensors   the saved model
 *     checkpoint.safetensors  the model as one vector, from which this peer continues after a restart
 *     journal.json        what this peer has observed of each member, for its statement
 *     record.json         the members' signed statements about the finished run
 *     best-METRIC/        the model of the best round by this metric
 *     round-N/            the result of a run that was continued after round N
 *     .in-use             locked while the peer runs; always empty
 *     lock                exists while the peer runs: its process id, its host and the path of its control socket
 *     control.sock        exists while the peer runs: the control socket
 */

import { once } from 'node:events'
import { constants } from 'node:fs'
import { access, readdir, readFile, rm } from 'node:fs/promises'
import { createServer } from 'node:net'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import * as z from 'zod'
import { maxOpenVotes } from '../../peer/limits.ts'
import { rosterSchema } from '../../peer/membership/roster.ts'
import { proposalSchema, provenChangesSchema } from '../../peer/membership/roster-change.ts'
import { documentSchema, peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { voteSchema } from '../../peer/services/member-notes.ts'
import { isCodedError, reasonOf } from '../../util/coded-error.ts'
import { type FileLock, isLocked, lockFile } from '../../util/file-lock.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import { existingParent, makeDirectory, writeFileAtomic } from '../../util/write-file.ts'
import { daemonError } from '../errors.ts'
import { checkStateFormat } from './format.ts'
import type { Reservation } from './reservation.ts'
import { parseJson, readIfExists } from './stored-file.ts'

/**
 * The longest path for a socket, in bytes. The system's limit is 104 on macOS and 108 on Linux, including a
 * final zero byte.
 */
const maxSocketPathBytes = 100

const holderSchema = z.object({ pid: z.int().positive(), host: z.string(), socket: z.string() })
export type LockHolder = z.infer<typeof holderSchema>

export interface Lock {
  /** The path of the control socket. */
  readonly socket: string
  release(): Promise<void>
}

const membershipSchema = z.strictObject({
  document: documentSchema,
  signed: rosterSchema,
  addresses: z.record(peerIdSchema, z.array(z.string())),
  /** The changes of the roster before this peer's admission. */
  changes: provenChangesSchema.optional(),
  /** Whether training has started. Saved before this peer publishes its first training message. */
  hasBegun: z.boolean(),
})
/** The data that a member needs to return to its swarm. */
export type StoredMembership = z.infer<typeof membershipSchema>

export function keyPath(data: string): string {
  return join(data, 'identity.key')
}

export function modelPath(data: string): string {
  return join(data, 'model.safetensors')
}

export function firstModelPath(data: string): string {
  return join(data, 'first-model.onnx')
}

export function scriptModelPath(data: string): string {
  return join(data, 'first-model.bin')
}

export function dataFactsPath(data: string): string {
  return join(data, 'data-facts.json')
}

export function bookmarkPath(data: string): string {
  return join(data, 'privacy.json')
}

export function publicLedgerPath(data: string): string {
  return join(data, 'privacy.ledger')
}

export function checkpointPath(data: string): string {
  return join(data, 'checkpoint.safetensors')
}

/**
 * Creates the directory if it does not exist. Only its owner may read it.
 *
 * @throws DAEMON_NO_STATE_DIRECTORY, DAEMON_UNKNOWN_FORMAT
 */
export async function makeStateDirectory(data: string): Promise<void> {
  await writingDirectory(data, async () => {
    await makeDirectory(data, { mode: 0o700 })
    await checkStateFormat(data)
  })
}

/** Runs `write`, and reports a failure of the file system with its cause. @throws DAEMON_NO_STATE_DIRECTORY */
export async function writingDirectory<T>(data: string, write: () => T | Promise<T>): Promise<T> {
  try {
    return await write()
  } catch (error) {
    if (isCodedError(error)) throw error
    // On a read-only disk, a recursive mkdir reports ENOENT. The nearest existing folder shows the real cause.
    const cause: unknown =
      (await access(existingParent(data), constants.W_OK).catch((refusal) => refusal)) ?? error
    throw daemonError({ code: 'DAEMON_NO_STATE_DIRECTORY', data, reason: reasonOf(cause) }, { cause })
  }
}

const lockDirectory = (data: string) => writingDirectory(data, () => lockFile(inUsePath(data)))

/** Whether a peer holds the directory. Creates no file. */
export function isInUse(data: string): boolean {
  return isLocked(inUsePath(data))
}

/** The locks that `reserveDirectory` took in advance, by path. A starting peer claims its lock with `takeLock`. */
const reserved = new Map<string, FileLock>()

/**
 * Locks the directory in advance, for a peer that this process will start. Returns false if another peer uses
 * the directory.
 */
export async function reserveDirectory(data: string): Promise<boolean> {
  await makeStateDirectory(data)
  const lock = await lockDirectory(data)
  if (lock !== undefined) reserved.set(resolve(data), lock)
  return lock !== undefined
}

/**
 * Locks the directory for this process, and chooses the path of the control socket. The socket normally goes into the
 * locked directory. A temporary directory is used if the socket's path would be too long, or if the disk does not
 * support sockets.
 *
 * @throws DAEMON_DATA_IN_USE, DAEMON_NO_STATE_DIRECTORY
 */
export async function takeLock(data: string): Promise<Lock> {
  const lock = reserved.get(resolve(data)) ?? (await lockDirectory(data))
  if (lock === undefined)
    throw daemonError({ code: 'DAEMON_DATA_IN_USE', data, ...(await readLockHolder(data)) })
  reserved.delete(resolve(data))
  await removeUnfinishedFiles(data)
  const socket = await chooseSocket(data)
  const holder = { pid: process.pid, host: hostname(), socket: socket.path }
  await writeFileAtomic(holderPath(data), JSON.stringify(holder), { mode: 0o600 })
  return {
    socket: holder.socket,
    async release() {
      await rm(holderPath(data), { force: true })
      await socket.remove()
      lock.release()
    },
  }
}

/** Removes the temporary files left by a process that was killed while writing. Each can be as large as the model. */
async function removeUnfinishedFiles(data: string): Promise<void> {
  const killed = await readLockHolder(data)
  if (killed === undefined) return
  for (const name of await readdir(data))
    if (name.endsWith(`.${killed.pid}.tmp`)) await rm(join(data, name), { force: true })
}

/** Returns the process that holds the state directory, or that crashed while holding it; undefined if there is none. */
export async function readLockHolder(data: string): Promise<LockHolder | undefined> {
  const text = await readIfExists(holderPath(data))
  if (text === undefined) return undefined
  return holderSchema.safeParse(parseJson(text)).data
}

/**
 * Reads `swarm.json` without checking its signatures. Returns undefined if the file does not exist.
 *
 * @throws DAEMON_BAD_STATE, DAEMON_UNKNOWN_FORMAT
 */
export async function readMembership(data: string): Promise<StoredMembership | undefined> {
  await checkStateFormat(data)
  const path = membershipPath(data)
  const text = await readIfExists(path)
  if (text === undefined) return undefined
  const { data: membership } = membershipSchema.safeParse(parseJson(text))
  if (membership === undefined)
    throw daemonError({ code: 'DAEMON_BAD_STATE', path, reason: 'it is not a valid membership file' })
  return membership
}

export async function writeMembership(data: string, membership: StoredMembership): Promise<void> {
  await writeFileAtomic(membershipPath(data), JSON.stringify(membership, undefined, 2), { mode: 0o600 })
}

const floorSchema = z.strictObject({ run: z.string(), floor: z.int().min(0), changes: z.int().min(0) })

/**
 * Reads `floor.json`: the last step of `run` that this peer has reserved for publishing. Returns undefined if the
 * file is missing, damaged or from another run.
 */
export async function readReservation(data: string, run: string): Promise<Reservation | undefined> {
  const text = await readIfExists(floorPath(data))
  const { data: stored } = floorSchema.safeParse(text === undefined ? undefined : parseJson(text))
  return stored?.run === run ? stored : undefined
}

export async function writeReservation(data: string, floor: z.infer<typeof floorSchema>): Promise<void> {
  await writeFileAtomic(floorPath(data), JSON.stringify(floor), { mode: 0o600 })
}

const patienceSchema = z.strictObject({ run: z.string(), voteMs: voteSchema })
const patiencePath = (data: string) => join(data, 'patience.json')

/** Returns the operator's vote on the patience. A file that is missing, damaged or not of a given `run` is no vote. */
export async function readPatience(data: string, run?: string): Promise<number | null> {
  const { data: stored } = patienceSchema.safeParse(parseJson((await readIfExists(patiencePath(data))) ?? ''))
  return run === undefined || stored?.run === run ? (stored?.voteMs ?? null) : null
}

export async function writePatience(data: string, vote: z.infer<typeof patienceSchema>): Promise<void> {
  await writeFileAtomic(patiencePath(data), JSON.stringify(vote), { mode: 0o600 })
}

const endVoteSchema = z.strictObject({ run: z.string(), isWanted: z.boolean() })
const endVotePath = (data: string) => join(data, 'end.json')

/** Whether this peer votes to end `run` early. A file that is missing or damaged is no vote. */
export async function readEndVote(data: string, run: string): Promise<boolean> {
  const { data: stored } = endVoteSchema.safeParse(parseJson((await readIfExists(endVotePath(data))) ?? ''))
  return stored?.run === run && stored.isWanted
}

export async function writeEndVote(data: string, vote: z.infer<typeof endVoteSchema>): Promise<void> {
  await writeFileAtomic(endVotePath(data), JSON.stringify(vote), { mode: 0o600 })
}

export const changeRequestSchema = z.strictObject({ proposal: proposalSchema, outsideProof: z.boolean() })
/** The operator's instruction to vote for a roster change. */
export type ChangeRequest = z.infer<typeof changeRequestSchema>

const storedChangesSchema = z.strictObject({
  run: z.string(),
  changes: provenChangesSchema,
  requests: z.array(changeRequestSchema).max(maxOpenVotes),
})
export type StoredChanges = z.infer<typeof storedChangesSchema>

/**
 * Reads the roster changes in `changes.json`, without checking their signatures. A file that is missing, damaged or
 * from another run counts as empty, because the other members send the changes again.
 */
export async function readChanges(data: string, run: string): Promise<StoredChanges> {
  const { data: stored } = storedChangesSchema.safeParse(
    parseJson((await readIfExists(changesPath(data))) ?? ''),
  )
  return stored?.run === run ? stored : { run, changes: [], requests: [] }
}

export async function writeChanges(data: string, changes: StoredChanges): Promise<void> {
  await writeFileAtomic(changesPath(data), JSON.stringify(changes, undefined, 2), { mode: 0o600 })
}

const memberIpsSchema = z.record(peerIdSchema, z.string())
type MemberIps = z.infer<typeof memberIpsSchema>

/** Reads the IP address from which each member last connected. A missing or damaged file counts as empty. */
export async function readMemberIps(data: string): Promise<MemberIps> {
  const text = await readFile(memberIpsPath(data), 'utf8').catch(() => '')
  return memberIpsSchema.safeParse(parseJson(text)).data ?? {}
}

export async function writeMemberIps(data: string, ips: MemberIps): Promise<void> {
  await writeFileAtomic(memberIpsPath(data), JSON.stringify(ips), { mode: 0o600 })
}

const memberIpsPath = (data: string) => join(data, 'member-ips.json')
const changesPath = (data: string) => join(data, 'changes.json')
const floorPath = (data: string) => join(data, 'floor.json')
const inUsePath = (data: string) => join(data, '.in-use')
const holderPath = (data: string) => join(data, 'lock')
const membershipPath = (data: string) => join(data, 'swarm.json')

async function chooseSocket(data: string): Promise<{ path: string; remove(): Promise<void> }> {
  const inside = join(data, 'control.sock')
  if (process.platform === 'win32') return { path: `\\\\.\\pipe\\medoid-${process.pid}`, async remove() {} }
  const remove = () => rm(inside, { force: true })
  await remove()
  if (Buffer.byteLength(inside) <= maxSocketPathBytes && (await canListen(inside)))
    return { path: inside, remove }
  const folder = await makeTemporaryDirectory('medoid-')
  return { path: join(folder.path, 'control.sock'), remove: folder.remove }
}

/** Whether the file system at `path` supports Unix sockets. exFAT and some network file systems do not. */
async function canListen(path: string): Promise<boolean> {
  const server = createServer()
  try {
    await once(server.listen(path), 'listening')
  } catch {
    return false
  }
  await new Promise((resolve) => server.close(resolve))
  return true
}
