/** Creates and locks the state directory of a peer, and stores its membership and votes. `state-files.ts` lists all files. */

import { once } from 'node:events'
import { constants } from 'node:fs'
import { access, readdir, rm, rmdir, unlink } from 'node:fs/promises'
import { createServer } from 'node:net'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import * as z from 'zod'
import { maxOpenVotes } from '../../peer/limits/membership.ts'
import { rosterSchema } from '../../peer/membership/roster.ts'
import { proposalSchema, provenChangesSchema } from '../../peer/membership/roster-change.ts'
import { documentSchema, peerIdSchema } from '../../peer/membership/swarm-document.ts'
import { noteSchema, voteSchema } from '../../peer/services/member-notes.ts'
import { isCodedError, reasonOf } from '../../util/coded-error.ts'
import { type FileLock, isLocked, lockFile } from '../../util/file-lock.ts'
import {
  makeSocketDirectory,
  makeTemporaryDirectory,
  type TemporaryDirectory,
} from '../../util/temporary-directory.ts'
import { existingParent, makeDirectory, unlessAbsent, writeFileAtomic } from '../../util/write-file.ts'
import { stateError } from './errors.ts'
import { checkStateFormat } from './format.ts'
import { ignoreStateSecrets } from './ignore-files.ts'
import type { Reservation } from './reservation.ts'
import { removeSpare } from './spare-file.ts'
import { statePath } from './state-files.ts'
import { jsonFile, parseJson, readIfExists } from './stored-file.ts'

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

export const modelPath = (data: string): string => statePath(data, 'model.safetensors')
export const firstModelPath = (data: string): string => statePath(data, 'first-model.onnx')
export const scriptModelPath = (data: string): string => statePath(data, 'first-model.bin')
export const ownFirstModelPath = (data: string): string => statePath(data, 'medoid-first-model.bin')
export const dataFactsPath = (data: string): string => statePath(data, 'data-facts.json')
export const bookmarkPath = (data: string): string => statePath(data, 'privacy.json')
export const publicLedgerPath = (data: string): string => statePath(data, 'privacy.ledger')
export const checkpointPath = (data: string): string => statePath(data, 'checkpoint.safetensors')

/**
 * Creates the directory if it does not exist. Only its owner may read it, and git and npm ignore its secrets.
 *
 * @throws DAEMON_NO_STATE_DIRECTORY, DAEMON_UNKNOWN_FORMAT
 */
export async function makeStateDirectory(data: string): Promise<void> {
  await writingDirectory(data, async () => {
    await makeDirectory(resolve(data), { mode: 0o700 })
    await checkStateFormat(data)
    ignoreStateSecrets(data)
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
    throw stateError({ code: 'DAEMON_NO_STATE_DIRECTORY', data, reason: reasonOf(cause) }, { cause })
  }
}

const lockDirectory = (data: string) => writingDirectory(data, () => lockFile(inUsePath(data)))

/** Whether a peer holds the directory. Creates no file. */
export function isInUse(data: string): boolean {
  return isLocked(inUsePath(data))
}

/** Lets `isInUse` tell other processes that this one still works in its own temporary directory. */
export function holdDirectory(directory: string): Disposable {
  const lock = lockFile(inUsePath(directory))
  return { [Symbol.dispose]: () => lock?.release() }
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
    throw stateError({ code: 'DAEMON_DATA_IN_USE', data, ...(await readLockHolder(data)) })
  reserved.delete(resolve(data))
  const socket = await writeHolder(data).catch((error: unknown) => {
    lock.release()
    throw error
  })
  return {
    socket: socket.path,
    async release() {
      try {
        await writingDirectory(data, async () => {
          await removeSpare(checkpointPath(data))
          await removeSpare(statePath(data, 'medoid-round-positions.safetensors'))
          await unlink(holderPath(data)).catch(unlessAbsent)
          await socket.remove()
        })
      } finally {
        lock.release()
      }
    },
  }
}

/** Says in the directory that this process holds it, and returns the control socket. @throws DAEMON_NO_STATE_DIRECTORY */
function writeHolder(data: string): ReturnType<typeof chooseSocket> {
  return writingDirectory(data, async () => {
    await removeUnfinishedFiles(data)
    const socket = await chooseSocket(data)
    try {
      const holder = { pid: process.pid, host: hostname(), socket: socket.path }
      await jsonFile(data, 'lock', holderSchema).write(holder)
      return socket
    } catch (error) {
      await socket.remove()
      throw error
    }
  })
}

const unfinishedPrefix = (pid: number) => `.unfinished-${pid}-`

/** Creates a folder for files that are being written. If the peer is killed, its next start removes the folder. */
export function makeWorkFolder(data: string): Promise<TemporaryDirectory> {
  return makeTemporaryDirectory(unfinishedPrefix(process.pid), data)
}

/** Removes the temporary files left by a process that was killed while writing. Each can be as large as the model. */
async function removeUnfinishedFiles(data: string): Promise<void> {
  const killed = await readLockHolder(data)
  if (killed === undefined) return
  for (const name of await readdir(resolve(data))) {
    const path = join(data, name)
    if (name.endsWith(`.${killed.pid}.tmp`)) await rm(path, { force: true })
    // NFS gives such a name to a file that is deleted while open, as scratch files are. It refuses if one still is.
    else if (/^\.nfs[\da-f]{24}$/.test(name)) await rm(path).catch(() => {})
    else if (name.startsWith(unfinishedPrefix(killed.pid))) {
      for (const file of await readdir(path)) await rm(join(path, file))
      await rmdir(path)
    }
  }
}

/** Returns the process that holds the state directory, or that crashed while holding it; undefined if there is none. */
export async function readLockHolder(data: string): Promise<LockHolder | undefined> {
  return jsonFile(data, 'lock', holderSchema).read()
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
    throw stateError({ code: 'DAEMON_BAD_STATE', path, reason: 'it is not a valid membership file' })
  return membership
}

export async function writeMembership(data: string, membership: StoredMembership): Promise<void> {
  await writeFileAtomic(membershipPath(data), JSON.stringify(membership, undefined, 2), { mode: 0o600 })
}

const floorSchema = z.object({ run: z.string(), floor: z.int().min(0), changes: z.int().min(0) })
const floorFile = (data: string) => jsonFile(data, 'floor.json', floorSchema)

/**
 * Reads `floor.json`: the last step of `run` that this peer has reserved for publishing. Returns undefined if the
 * file is missing, damaged or from another run.
 */
export async function readReservation(data: string, run: string): Promise<Reservation | undefined> {
  const stored = await floorFile(data).read()
  return stored?.run === run ? stored : undefined
}

export async function writeReservation(data: string, floor: z.infer<typeof floorSchema>): Promise<void> {
  await floorFile(data).write(floor)
}

const patienceSchema = z.strictObject({
  run: z.string(),
  voteMs: voteSchema,
  limitVoteMs: noteSchema.shape.limitVoteMs,
})
const patienceFile = (data: string) => jsonFile(data, 'patience.json', patienceSchema)

export type WaitVotes = Omit<z.infer<typeof patienceSchema>, 'run'>

/** Returns the operator's votes on waiting. A file that is missing, damaged or not of a given `run` is no vote. */
export async function readPatience(data: string, run?: string): Promise<WaitVotes> {
  const stored = await patienceFile(data).read()
  if (stored === undefined || (run !== undefined && stored.run !== run)) return { voteMs: null }
  return { voteMs: stored.voteMs, limitVoteMs: stored.limitVoteMs }
}

export async function writePatience(data: string, vote: z.infer<typeof patienceSchema>): Promise<void> {
  await patienceFile(data).write(vote)
}

const endVoteSchema = z.strictObject({ run: z.string(), isWanted: z.boolean() })
const endVoteFile = (data: string) => jsonFile(data, 'end.json', endVoteSchema)

/** Whether this peer votes to end `run` early. A file that is missing or damaged is no vote. */
export async function readEndVote(data: string, run: string): Promise<boolean> {
  const stored = await endVoteFile(data).read()
  return stored?.run === run && stored.isWanted
}

export async function writeEndVote(data: string, vote: z.infer<typeof endVoteSchema>): Promise<void> {
  await endVoteFile(data).write(vote)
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
const changesFile = (data: string) => jsonFile(data, 'changes.json', storedChangesSchema, { indent: 2 })

/**
 * Reads the roster changes in `changes.json`, without checking their signatures. A file that is missing, damaged or
 * from another run counts as empty, because the other members send the changes again.
 */
export async function readChanges(data: string, run: string): Promise<StoredChanges> {
  const stored = await changesFile(data).read()
  return stored?.run === run ? stored : { run, changes: [], requests: [] }
}

export async function writeChanges(data: string, changes: StoredChanges): Promise<void> {
  await changesFile(data).write(changes)
}

const inUsePath = (data: string) => statePath(data, '.in-use')
const holderPath = (data: string) => statePath(data, 'lock')
const membershipPath = (data: string) => statePath(data, 'swarm.json')

async function chooseSocket(data: string): Promise<{ path: string; remove(): Promise<void> }> {
  const inside = statePath(data, 'control.sock')
  if (process.platform === 'win32') return { path: `\\\\.\\pipe\\medoid-${process.pid}`, async remove() {} }
  const remove = () => rm(inside, { force: true })
  await remove()
  if (Buffer.byteLength(inside) <= maxSocketPathBytes && (await canListen(inside)))
    return { path: inside, remove }
  const folder = await makeSocketDirectory('medoid-')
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
