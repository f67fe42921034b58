/** The files of a study at one site. docs/reference/FILES.md describes them. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as z from 'zod'
import { failsChecksumFile } from '../daemon/state/damage/checksum-file.ts'
import { digestSchema, peerIdSchema } from '../peer/membership/swarm-document.ts'
import { parseCheckedJson, withChecksum, wrongChecksum } from '../util/checksums/json-checksum.ts'
import { reasonOf } from '../util/coded-error.ts'
import { lockFile } from '../util/file-lock.ts'
import { writeFileAtomic } from '../util/write-file.ts'
import { studyError } from './errors.ts'
import { readStudyFile, type Study } from './study-file.ts'

export function studyPaths(data: string) {
  return {
    /** The study file that this site has accepted, with the values of its defaults. */
    accepted: join(data, 'accepted-study.yaml'),
    /** The site's id and current code. */
    site: join(data, 'site.json'),
    /** What the site is doing or waiting for. */
    status: join(data, 'status.json'),
    /**
     * The decided changes of the sites.
     *
     * Any site can supply them again.
     */
    siteChanges: join(data, 'site-changes.json'),
    /** The open votes. */
    openVotes: join(data, 'open-votes.json'),
    /** This site's latest vote. Only `study members` writes it. */
    vote: join(data, 'vote.json'),
    /** Exists while the queue is paused. */
    paused: join(data, 'queue.paused'),
    /** Locked by the supervisor, `study up`, while it runs. */
    lock: join(data, 'study.lock'),
    /** Held while runs are added. */
    queueLock: join(data, 'queue.lock'),
    /**
     * The frozen code, by its digest.
     *
     * Beside each `DIGEST/`, `DIGEST.sha256` lists the digests of its files. The site signs the digest of that list in
     * each run's record. The copy leaves out `.git`, `__pycache__`, litter such as `.DS_Store`, and state directories.
     * It links Python environments, `node_modules`, unreadable entries and the `--dataset`, and keeps links that lead
     * out of the folder. The digest covers none of these. A crash during a copy leaves a folder `incomplete-*`, which
     * may be deleted.
     */
    code: join(data, 'code'),
    /**
     * A folder for each run.
     *
     * Besides the files of `runPaths`, it may hold other sites' signed results in `summaries/`, and a model that is
     * being fetched in `fetched.tmp`. At a restored founder, `007-displaced-*` has the files of a run that got a new
     * number, and may be deleted.
     */
    runs: join(data, 'runs'),
  }
}

export function runPaths(data: string, number: number) {
  const folder = join(data, 'runs', `${number}`.padStart(3, '0'))
  return {
    folder,
    /**
     * The run's request, and its state at each site. **Keep it:** the limit on runs and the check for replays depend on
     * it.
     */
    record: join(folder, 'run.json'),
    /** Exists once the founder's operator has cancelled the run. */
    cancel: join(folder, 'cancel'),
    /** At the founder, the run's swarm file. */
    swarm: join(folder, 'swarm.yaml'),
    /** The run's state directory, with a copy of the site's key. */
    state: join(folder, 'state'),
    /** The script's working directory, with its outputs. */
    work: join(folder, 'work'),
    /** The run's report. */
    report: join(folder, 'report.json'),
  }
}

export const isStudyDirectory = (data: string): boolean => existsSync(studyPaths(data).accepted)

/** The stored file states all defaults that the site has accepted. @throws STUDY_DAMAGED, and the errors of `readStudyFile` */
export async function readAcceptedStudy(data: string): Promise<Study> {
  const path = studyPaths(data).accepted
  if (!(await failsChecksumFile(path))) return readStudyFile(path, {})
  const remedy = 'Move it away, and run medoid study up with the file that this site has accepted'
  throw studyError({ code: 'STUDY_DAMAGED', path, reason: wrongChecksum, remedy })
}

export const siteFileSchema = z.object({
  peer: peerIdSchema,
  /** The digest of the code that new runs get. */
  code: digestSchema,
  outsideProof: z.boolean().default(false),
})

/** Returns undefined if the file does not exist. @throws STUDY_DAMAGED */
export async function readStudyJson<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
  try {
    return schema.parse(parseCheckedJson(await readFile(path, 'utf8')))
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    const reason = cause instanceof z.ZodError ? 'a field is missing or invalid' : reasonOf(cause)
    throw studyError({ code: 'STUDY_DAMAGED', path, reason }, { cause })
  }
}

export function writeStudyJson(path: string, value: object): Promise<void> {
  return writeFileAtomic(path, withChecksum(`${JSON.stringify(value, undefined, 2)}\n`))
}

const lockAttempts = 20
const lockPauseMs = 100

/** Waits briefly, because a reader that tests a lock holds it for a moment. @throws STUDY_IN_USE */
export async function lockStudy(data: string, name: 'lock' | 'queueLock'): Promise<Disposable> {
  for (let attempt = 0; attempt < lockAttempts; attempt++) {
    const lock = lockFile(studyPaths(data)[name])
    if (lock !== undefined) return { [Symbol.dispose]: lock.release }
    await sleep(lockPauseMs)
  }
  throw studyError({ code: 'STUDY_IN_USE', data })
}
