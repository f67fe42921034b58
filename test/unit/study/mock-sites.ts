/** The real supervisors of four sites in one process. The network and the processes of their runs are mocks. */
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { keyPath } from '../../../src/daemon/state/key-place.ts'
import { writeMembership } from '../../../src/daemon/state/state-directory.ts'
import { rosterOf, signRoster } from '../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../src/peer/membership/swarm-document.ts'
import {
  type AnswerPoll,
  type FounderChannel,
  unlistedReason,
} from '../../../src/peer/services/study-channel.ts'
import { readSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { acceptStudy } from '../../../src/study/accept-study.ts'
import { StudyFounder } from '../../../src/study/founder.ts'
import { listCode } from '../../../src/study/frozen-code.ts'
import { readStudyHistory, readStudyRuns, type StudyRunState } from '../../../src/study/history.ts'
import { StudyMember } from '../../../src/study/member.ts'
import { withStoredChanges } from '../../../src/study/membership/vote-files.ts'
import type { RunExit, RunLaunch, RunProcess } from '../../../src/study/run-process.ts'
import { type SiteOptions, StudySite } from '../../../src/study/site.ts'
import type { Study } from '../../../src/study/study-file.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { silentLog } from '../../../src/util/log.ts'
import { acceptedStudy, keys, newKeys, signedDescription } from './accepted-study.ts'

export const allKeys = { ...keys, ...newKeys }
export type Name = keyof typeof allKeys
export const everybody = Object.keys(keys) as Name[]
export const joiners = everybody.slice(1)

export const firstInputs = { dataset: 'a'.repeat(64), trainer: 'b'.repeat(64) }

const tickMs = 10

interface MockProcess extends RunLaunch {
  readonly name: Name
  exit?: RunExit
  status?: Awaited<ReturnType<RunProcess['status']>>
}

export async function mockSites(t: TestContext, ...changes: string[]): Promise<MockSites> {
  const root = await mkdtemp(join(tmpdir(), 'medoid-study-'))
  await mkdir(join(root, 'code'))
  await writeFile(join(root, 'code', 'train.py'), 'first')
  const sites = new MockSites(root, acceptedStudy(...changes), t.signal)
  t.after(async () => {
    await sites.stop(...(Object.keys(allKeys) as Name[]))
    await rm(root, { recursive: true })
  })
  return sites
}

export class MockSites {
  readonly root: string
  readonly study: Study
  readonly processes: MockProcess[] = []
  /** What the founder changes in the settings that it signs. */
  forged: string[] = []
  /** What the founder changes in its answers to polls. */
  tamper: ((answer: string, poll: string) => string) | undefined
  /** How many of the next polls do not reach the founder. */
  lostPolls = 0
  /** The errors with which the supervisors of removed sites have ended. */
  readonly removals = new Map<Name, string>()
  readonly #signal: AbortSignal
  readonly #stops = new Map<Name, () => Promise<void>>()
  #idleFounder: AnswerPoll | undefined

  constructor(root: string, study: Study, signal: AbortSignal) {
    this.root = root
    this.study = study
    this.#signal = signal
  }

  data = (name: Name) => join(this.root, name)

  async start(
    names: readonly Name[],
    own: Partial<SiteOptions> & { isNewCode?: boolean } = {},
  ): Promise<void> {
    for (const name of names) {
      const data = this.data(name)
      await mkdir(data, { recursive: true })
      await writeFile(keyPath(data), privateKeyToProtobuf(allKeys[name].key), { mode: 0o600 })
      const stop = new AbortController()
      const options = {
        ...{
          data,
          study: this.study,
          identity: allKeys[name],
          inputs: firstInputs,
          maxDiskBytes: 1e6,
          outsideProof: false,
          isNewCode: false,
        },
        ...{ tickMs, log: silentLog, signal: stop.signal, ...own },
        startProcess: (launch: RunLaunch) => this.#startProcess({ ...launch, name }),
      }
      const code = await acceptStudy({ ...options, listing: await listCode(join(this.root, 'code')) })
      const study = await withStoredChanges(data, options.study)
      const site = new StudySite({ ...options, study, code }, await readStudyRuns(data))
      const role =
        name === 'Bern'
          ? new StudyFounder(site, this.#listen)
          : new StudyMember(site, this.#channel, 'ADDRESS')
      const ended = role.supervise().catch(async (error) => {
        if (!isCodedError(error, 'STUDY_REMOVED')) return assert.equal(error, stop.signal.reason)
        await site.save()
        this.removals.set(name, error.message)
      })
      this.#stops.set(name, () => {
        stop.abort()
        return ended
      })
    }
  }

  async stop(...names: Name[]): Promise<void> {
    await Promise.all(names.map((name) => this.#stops.get(name)?.()))
  }

  async until<T>(find: () => T | Promise<T>): Promise<NonNullable<T>> {
    for (;;) {
      const found = await find()
      if (found) return found
      await sleep(tickMs, undefined, { signal: this.#signal })
    }
  }

  /** Waits until the run has this state on the disks of these sites, and returns its cause at each. */
  async reach(number: number, state: StudyRunState, names = everybody): Promise<string[]> {
    const read = async (name: Name) =>
      (await readStudyRuns(this.data(name))).find((run) => run.number === number && run.state === state)
    const causes = []
    for (const name of names) causes.push((await this.until(() => read(name))).cause ?? '')
    return causes
  }

  async notes(name: Name, pattern: RegExp): Promise<void> {
    await this.until(async () => pattern.test((await readStudyHistory(this.data(name))).note))
  }

  running = (name: Name) => this.processes.find((one) => one.name === name && one.exit === undefined)

  /** Waits for the processes of a run, and gives them their roster. */
  async admit(number: number, names = everybody): Promise<void> {
    await this.reach(number, 'running', names)
    await this.until(() => names.every(this.running))
    const document = await this.#channel.fetchDocument()
    // The roster also has the absent sites.
    const listed: string[] = JSON.parse(document.description).membership.peers
    const members = [...new Set([keys.Bern.peer, ...listed])].map((peer) => ({ peer, role: 'peer' }))
    const { roster, signature } = await signRoster(keys.Bern, rosterOf(swarmIdOf(document), members))
    const signed = { signature, roster: { ...roster, members: [...roster.members] } }
    for (const { paths } of names.flatMap((name) => this.running(name) ?? []))
      await writeMembership(paths.state, { document, signed, addresses: {}, hasBegun: true })
  }

  async exit(names: readonly Name[], exit: RunExit = { status: 0 }): Promise<void> {
    for (const name of names) (await this.until(() => this.running(name))).exit = exit
  }

  async finish(number: number, names = everybody): Promise<void> {
    await this.admit(number, names)
    await this.exit(names)
    await this.reach(number, 'finished', names)
  }

  #startProcess(process: MockProcess): RunProcess {
    assert.equal(this.running(process.name), undefined, 'one run at a time')
    if (process.name === 'Bern') assert.equal(this.#idleFounder, undefined, 'the port is free')
    this.processes.push(process)
    return {
      lastScriptFailure: () => undefined,
      exit: () => process.exit,
      status: async () => process.status,
      async stop() {
        process.exit ??= { status: 130 }
      },
    }
  }

  readonly #listen = async (answer: AnswerPoll) => {
    this.#idleFounder = answer
    return {
      close: async () => {
        this.#idleFounder = undefined
      },
    }
  }

  readonly #channel: FounderChannel = {
    caller: 'caller',
    poll: async (text) => {
      if (this.lostPolls > 0) {
        this.lostPolls--
        throw new Error('connection refused')
      }
      const answer = this.#idleFounder ?? this.running('Bern')?.answerPoll
      if (answer === undefined) throw new Error('connection refused')
      const given = await answer(text, 'caller')
      if (given === undefined) throw new Error(unlistedReason)
      return this.tamper?.(given, text) ?? given
    },
    fetchDocument: async () => {
      const { settings } = await readSwarmFile(this.running('Bern')?.paths.swarm ?? '')
      return signDocument(
        keys.Bern,
        signedDescription({ ...settings, weights: basename(settings.weights) }, ...this.forged),
      )
    },
    async [Symbol.asyncDispose]() {},
  }
}
