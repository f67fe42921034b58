/** A member's part in the record: it keeps a journal, signs its statement, and saves the statements of all members. */

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Step } from '../../messaging/mesh.ts'
import { onnxName } from '../../model/files/trained-model.ts'
import type { Host } from '../../peer/host/host.ts'
import { serveCalls } from '../../peer/membership/json-call.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { endsWithOneModel } from '../../protocols/traits.ts'
import { statisticsProtocol } from '../../results/record/agreed-model.ts'
import { attendanceOf } from '../../results/record/attendance.ts'
import { sealEnvelope, signerOf } from '../../results/record/envelope.ts'
import { StatementExchange } from '../../results/record/exchange.ts'
import {
  entryOf,
  everReportedIn,
  type Journal,
  journalName,
  journalSchema,
  noteCheck,
  noteLacking,
  noteResumption,
  noteTraining,
  noteWeight,
  observationsIn,
} from '../../results/record/journal.ts'
import type { RunLink } from '../../results/record/lineage.ts'
import { confirmedRounds, countRounds, type Rounds, setRound } from '../../results/record/rounds.ts'
import {
  findVouchers,
  maxSignedScripts,
  type RunId,
  recordName,
  recordSchema,
  runIdOf,
  type Statement,
  statementTypes,
  weightsOf,
} from '../../results/record/statement.ts'
import { lackingRounds, unobservedRounds, watchedBy } from '../../results/record/summarise-run.ts'
import { digestOfFile, digestsOfOnnx, openWeightFile, type WeightFile } from '../../results/record/weights.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { recordF } from '../../settings/swarm-file/resize-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { type CodedError, reasonOf } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { logLineOf } from '../../util/log.ts'
import { unlessAbsent, writeFileAtomic } from '../../util/write-file.ts'
import type { AttendanceKeeper } from '../attendance/attendance-keeper.ts'
import { hasOwnData } from '../learner/open-learner.ts'
import type { GatheredSwarm } from '../membership/gather-members.ts'
import type { RosterService } from '../membership/roster-service.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { throwIfUnreadable } from '../state/damage/unreadable-file.ts'
import { keepForeignJson } from '../state/foreign-files.ts'
import { medoidVersion } from '../state/format.ts'
import { modelPath } from '../state/state-directory.ts'
import { type JsonFile, jsonFile } from '../state/stored-file.ts'
import { isIgnored, isMiss } from '../status/member-history.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { readEarlierRuns } from './earlier-runs.ts'
import { judgeFinalModels } from './judge-final-models.ts'
import { pastRunsFile } from './past-runs.ts'
import { signAgreedModel, vouchForNearModels } from './vouch-for-one-model.ts'

interface RecordingPeer extends Pick<GatheredSwarm, 'membership' | 'history'> {
  readonly peer: PeerContext
  readonly swarm: ResolvedSwarm
  readonly tracker: StatusTracker
  readonly rosters: RosterService
  readonly attendance: AttendanceKeeper | undefined
  /** The status and the final report repeat these. */
  readonly warnings: CodedError[]
}

/** How long after a step the journal is written. A crash loses the observations of that time. */
const journalPauseMs = 1_000
/**
 * Each absence begins a new range of observed rounds.
 *
 * Beyond this many, the oldest count as not observed.
 */
const maxWatchedRanges = 1024
const discardCodes = new Set(['MODEL_TRAINER_IGNORES_MODEL', 'MODEL_TRAINER_REPLACED'])

export class RecordKeeper {
  readonly #member: RecordingPeer
  readonly #host: Host
  readonly #run: RunId
  readonly #exchange: StatementExchange
  readonly #journalFile: JsonFile<Journal>
  /** The statements in `record.json`. The file stays as it is, with any countersignatures, until they change. */
  #saved: string | undefined
  #journal: Journal
  /** How much of each total of this process the journal includes already. */
  readonly #counted = new Map<string, number>()
  #writing = Promise.resolve()
  #timer: NodeJS.Timeout | undefined
  #hasFailedToStore = false
  /** The saved model's statistics of batch normalisation, in base64. */
  #statistics = ''

  constructor(member: RecordingPeer, host: Host) {
    this.#member = member
    this.#host = host
    this.#run = runIdOf({ swarm: member.membership.document, roster: member.membership.signed })
    this.#exchange = new StatementExchange(host, this.#run, () => member.history.current.f)
    this.#journalFile = jsonFile(member.peer.data, journalName, journalSchema)
    this.#journal = { roster: this.#run.roster, scripts: [], members: [] }
  }

  /** Reads what earlier processes of this run have stored, and begins to observe. */
  async open(): Promise<void> {
    const { peer, swarm, tracker, attendance } = this.#member
    const stored = await this.#journalFile.read().catch(throwIfUnreadable(join(peer.data, journalName)))
    if (stored?.roster === this.#run.roster) this.#journal = stored
    else if (stored === undefined && existsSync(join(peer.data, journalName)))
      peer.log.warn(`${journalName} is damaged, so this member's statement lacks the earlier rounds`)
    const journal = this.#journal
    // The model keeps what it has learned from a mistake in an earlier run, and still lacks that run's lost rounds.
    if (swarm.settings.continues && stored && stored !== journal) {
      journal.everReported = everReportedIn(stored)
      journal.lacking = stored.lacking
    }
    const { scriptDigest = [] } = peer.options
    journal.scripts = [...new Set(journal.scripts.concat(scriptDigest))].slice(-maxSignedScripts)
    const { envelopes = [] } =
      (await jsonFile(peer.data, recordName, recordSchema)
        .read()
        .catch(throwIfUnreadable(join(peer.data, recordName)))) ?? {}
    for (const { countersignatures, ...one } of envelopes) this.#exchange.add(one, signerOf(one))
    this.#saved = this.#own && this.#recordText()
    const received = tracker.published?.received
    for (const [member, result] of Object.entries(journal.published ?? {}))
      if (!received?.has(member)) received?.set(member, result)
    const watched = watchedBy(journal)
    journal.watched = watched
    // A restarted member may observe its last round again.
    const countedStep = watched.at(-1)?.[1]
    tracker.histories.onMark = (member, step, mark, old) => {
      noteTraining(journal, member, step, !isMiss(mark))
      if (step !== countedStep)
        entryOf(journal, member).ignored += Number(isIgnored(mark)) - Number(isIgnored(old))
      if (mark === 'failed') attendance?.noteFailure(member, step)
    }
    tracker.onStep = (step, influences, marks) => {
      attendance?.noteStep(step, marks)
      setRound(watched, step, true)
      watched.splice(0, watched.length - maxWatchedRanges)
      // A change of the roster can bring a skipped round back.
      if (journal.lacking !== undefined) setRound(journal.lacking, step, false)
      for (const [member, { weight }] of influences)
        if (weight !== undefined) noteWeight(journal, member, step, weight)
      this.#noteChecks()
      this.#timer ??= setTimeout(() => this.#store(), journalPauseMs)
    }
    tracker.setRecordSource(() => this.#summary())
    if (attendance) tracker.attendance = () => this.#signedAttendance() ?? attendance.status()
    peer.cleanup.add(() => this.#store())
    await this.#exchange.serve()
    await serveCalls(this.#host, statisticsProtocol, () => ({ statistics: this.#statistics }))
  }

  /** Call this while the learner holds the first model. */
  async noteFirstWeights(digest: () => Promise<string>): Promise<void> {
    const { membership, swarm } = this.#member
    const isFresh = !membership.hasBegun && swarm.settings.continues === undefined
    if (!isFresh || this.#journal.firstWeights !== undefined) return
    this.#journal.firstWeights = await digest().catch(this.#warn)
    await this.#store()
  }

  /** Call this with the run whose final model is this run's first. */
  async noteSource(source: RunLink): Promise<void> {
    if (source === undefined) return
    this.#journal.source = source
    await this.#store()
  }

  /** Writes the observations that are still only in memory. */
  flush(): Promise<void> {
    return this.#timer === undefined ? this.#writing : this.#store()
  }

  /** The rounds that the model lacks. */
  get lacking(): Rounds | undefined {
    return this.#journal.lacking
  }

  /** Adds rounds that the model lacks according to more than f members. */
  noteLacking(rounds: Rounds): void {
    if (rounds.length === 0) return
    noteLacking(this.#journal, rounds)
    this.#timer ??= setTimeout(() => this.#store(), journalPauseMs)
  }

  /** Call this when the swarm goes on from the model of `modelStep`, without the rounds of `gap`. */
  noteResumption(modelStep: Step, gap: Rounds[number] | undefined): void {
    noteResumption(this.#journal, modelStep, gap)
    this.#timer ??= setTimeout(() => this.#store(), journalPauseMs)
  }

  /** Signs the saved model, unless this member has signed under the same roster before. Does not wait for others. */
  async sign(step: Step): Promise<void> {
    try {
      const file = await openWeightFile(modelPath(this.#member.peer.data))
      this.#statistics = (await file.statistics())?.toString('base64') ?? ''
      if (this.#own?.predicate.changes.length !== this.#member.history.current.changes)
        this.#seal(await this.#describe(step, file))
    } catch (error) {
      this.#warn(error)
    }
    this.#exchange.send()
    await this.#store()
  }

  /** Completes the record. Call this once the other members have finished. */
  async complete(signal: AbortSignal): Promise<undefined> {
    const fellows = this.#fellows()
    const signers = fellows.members.map(({ peer }) => peer)
    await this.#exchange.collect(signal, signers, fellows.f)
    const { members, f, recordF } = this.#fellows()
    const [host, exchange, { data }] = [this.#host, this.#exchange, this.#member.peer]
    const { evaluators } = this.#member.swarm.plan
    const seal = (statement: Statement) => this.#seal(statement)
    for (const compare of [vouchForNearModels, signAgreedModel]) {
      const own = this.#own
      const signed = [...exchange.statements].filter(([signer]) =>
        members.some(({ peer }) => peer === signer),
      )
      if (own === undefined) break
      await compare({ host, exchange, data, own, signed, f, recordF, evaluators, seal, signal }).catch(
        (error) => signal.throwIfAborted() ?? this.#warn(error),
      )
    }
    await this.#store()
    this.#warnOfOtherModels()
  }

  get exchange(): Pick<StatementExchange, 'statements' | 'connected' | 'fetch'> {
    return this.#exchange
  }

  /** The members whose model is the run's result, and how many of them may lie. */
  get signers() {
    const { members, recordF } = this.#fellows(this.#member.swarm.protocol.resultRole)
    return { signers: members, f: recordF }
  }

  /** Yields the signed weights, for members that compare models. */
  async *weights(offset: number): AsyncGenerator<Uint8Array> {
    if (this.#own === undefined) throw new Error('this member has signed no model')
    yield* (await openWeightFile(modelPath(this.#member.peer.data))).data(offset)
  }

  get #own(): Statement | undefined {
    return this.#exchange.statements.get(this.#host.self)
  }

  #warnOfOtherModels(): void {
    const { swarm, peer, warnings } = this.#member
    if (!endsWithOneModel(swarm)) return
    const { members, recordF } = this.#fellows()
    const warning = judgeFinalModels(this.#host.self, this.#exchange.statements, members, recordF)
    if (warning === undefined) return
    warnings.push(warning)
    peer.log.warn(...logLineOf(warning))
  }

  #seal(statement: Statement): void {
    const { self, sign } = this.#host
    if (!this.#exchange.add(sealEnvelope(statement, self, sign), self))
      throw new Error("this member's statement is invalid")
  }

  async #describe(step: Step, file: WeightFile): Promise<Statement> {
    const { peer, swarm, membership, history, tracker } = this.#member
    const { continues } = swarm.settings
    const { source } = this.#journal
    const predecessor = continues ?? source
    // A member that is new in a continued run has no such folder.
    const before = continues && join(peer.data, `round-${continues.step}`)
    const previous =
      before && (await readFile(join(before, recordName)).catch(unlessAbsent).catch(this.#warn))
    const first =
      before && existsSync(modelPath(before))
        ? await openWeightFile(modelPath(before)).catch(this.#warn)
        : undefined
    const { privacy } = tracker.status()
    // With the file's SHA-256, whoever has the weights could try out this member's accuracy.
    const isGuessable = hasOwnData(peer.options) && file.metadata.accuracy
    const sha256Of = (path: string) => (isGuessable ? undefined : digestOfFile(path))
    const digest = {
      sha256: await sha256Of(modelPath(peer.data)),
      weightsSha256: await file.digest(),
      statisticsSha256: await file.digestOfStatistics(),
    }
    const onnx = !peer.options.learner && (await digestsOfOnnx(join(peer.data, onnxName)).catch(this.#warn))
    const graph = onnx && {
      sha256: await sha256Of(join(peer.data, onnxName)),
      graphSha256: onnx.graph,
      sharedGraphSha256: onnx.sharedGraph,
    }
    this.#updateJournal()
    this.#member.attendance?.noteOwnRounds(this.#journal.watched ?? [], this.lacking ?? [], step)
    return {
      ...statementTypes,
      subject: [{ name: 'model.safetensors', digest }, ...(graph ? [{ name: onnxName, digest: graph }] : [])],
      predicate: {
        ...{ medoid: medoidVersion(), signedAt: new Date().toISOString(), step },
        ...{ swarm: membership.document, roster: membership.signed, changes: history.changes },
        firstWeights: first ? await first.digest() : this.#journal.firstWeights,
        previousRecord: previous ? toHex(sha256(previous)) : undefined,
        source,
        pastRuns: await pastRunsFile(peer.data).read(),
        earlier: predecessor && (await readEarlierRuns(peer.data, predecessor, this.#warn)),
        meaning: file.meaning,
        watched: this.#journal.watched,
        lacking: this.#journal.lacking,
        attendance: this.#member.attendance?.observed,
        hasDiscarded: this.#journal.hasDiscarded,
        hasUnchangedRounds: this.#journal.hasUnchangedRounds,
        scripts: this.#journal.scripts,
        // What a script has spent depends on how often it failed, and so on its records. The limit does not.
        privacy: privacy && {
          epsilon: Math.max(privacy.limit, privacy.epsilon),
          ...{ delta: privacy.delta, isDeclared: privacy.isDeclared },
        },
        members: observationsIn(this.#journal),
      },
    }
  }

  /** The members with a role, and how many of them may lie. Servers and workers can end with different models. */
  #fellows(role = this.#member.tracker.role) {
    const { swarm, history } = this.#member
    const { members, f } = history.current
    const inRole = (f: number) => maxAttackersByRole(swarm.protocol, f - swarm.protocol.serverF)(role)
    return {
      members: members.filter((member) => member.role === role),
      f: inRole(f),
      recordF: inRole(recordF(swarm, history.current)),
    }
  }

  #signedAttendance(): DaemonStatus['attendance'] {
    const { swarm, history } = this.#member
    const { statements } = this.#exchange
    const signed = history.current.members.flatMap(({ peer }) => statements.get(peer) ?? [])
    return attendanceOf(signed, recordF(swarm, history.current))
  }

  #recordText(): string {
    const sorted = [...this.#exchange.envelopes].sort(([a], [b]) => (a < b ? -1 : 1))
    return `${JSON.stringify({ ...this.#run, envelopes: sorted.map(([, one]) => one) })}\n`
  }

  #summary(): DaemonStatus['record'] {
    if (this.#own === undefined || this.#saved === undefined) return undefined
    const digest = weightsOf(this.#own)
    const { members, recordF } = this.#fellows()
    const { statements } = this.#exchange
    const signers = findVouchers(digest, statements, members)
    const summary = { path: join(this.#member.peer.data, recordName), digest, signers, needed: recordF + 1 }
    if (signers.length > recordF) return { ...summary, ...this.#countMissing(recordF) }
    const takeFrom = members.flatMap(({ peer }) => {
      const theirs = statements.get(peer)
      return theirs && findVouchers(weightsOf(theirs), statements, members).length > recordF ? peer : []
    })
    return { ...summary, takeFrom }
  }

  #countMissing(f: number): { readonly unobservedSteps?: number; readonly lostSteps?: number } {
    const { swarm, tracker } = this.#member
    const { statements } = this.#exchange
    const first = (swarm.settings.continues?.step ?? 0) + 1
    const unobserved = unobservedRounds(statements.values(), first, tracker.step, f)
    const unobservedSteps = countRounds(unobserved)
    const { signers, f: maxLiars } = this.signers
    const lacking = lackingRounds(
      statements,
      signers.map(({ peer }) => peer),
      maxLiars,
    )
    // A skipped round is both unobserved and lacking, and counts once.
    const missing = confirmedRounds([unobserved, lacking], 0)
    const lostSteps = countRounds(missing) - unobservedSteps
    return { ...(unobservedSteps > 0 && { unobservedSteps }), ...(lostSteps > 0 && { lostSteps }) }
  }

  #noteChecks(): void {
    const { checks = [], own } = this.#member.tracker.published ?? {}
    for (const [peer, check] of checks) noteCheck(this.#journal, peer, check)
    if (own?.check) noteCheck(this.#journal, this.#host.self, own.check)
  }

  #updateJournal(): void {
    const { swarm, tracker, rosters } = this.#member
    const { members, formerMembers = [], faults, evaluation, names, warnings = [] } = tracker.status()
    const journal = this.#journal
    // A script's behaviour can depend on its records, so a private member keeps it to itself.
    if (!swarm.settings.privacy && warnings.some(({ code }) => discardCodes.has(code)))
      journal.hasDiscarded = true
    if (!swarm.settings.privacy && warnings.some(({ code }) => code === 'MODEL_TRAINER_UNCHANGED'))
      journal.hasUnchangedRounds = true
    for (const { peer, size } of [...members, ...formerMembers])
      Object.assign(entryOf(journal, peer), size && { size })
    const { published } = tracker
    if (published?.received.size)
      journal.published = { ...journal.published, ...Object.fromEntries(published.received) }
    this.#noteChecks()
    for (const entry of journal.members) entry.name = names?.[entry.peer]
    for (const [peer, proof] of rosters.proofs()) entryOf(journal, peer).equivocation ??= proof
    const growthOf = (key: string, total: number) => {
      const growth = total - (this.#counted.get(key) ?? 0)
      this.#counted.set(key, total)
      return Math.max(0, growth)
    }
    // A private member's computing time must not reach the readers of the record.
    for (const { peer, waitedMs } of swarm.settings.privacy ? [] : members) {
      const entry = entryOf(journal, peer)
      if (waitedMs !== undefined) entry.waitedMs = (entry.waitedMs ?? 0) + growthOf(peer, waitedMs)
    }
    for (const { peer, code, count } of faults) {
      const counts = journal.members.find((one) => one.peer === peer)?.faults
      if (counts === undefined) continue
      counts[code] = (counts[code] ?? 0) + growthOf(peer + code, count)
    }
    const own = this.#own
    if (own === undefined || evaluation?.step !== own.predicate.step || evaluation.fromScript === 'training')
      return
    const { accuracy, loss, metrics, computed, samples } = evaluation
    const measured = {
      ...computed,
      ...(accuracy !== null && { accuracy }),
      ...(loss !== null && { loss }),
      ...metrics,
    }
    const peer = journal.published && this.#host.self
    journal.result = { peer, weights: weightsOf(own), samples, metrics: measured }
  }

  /** Writes the record and the journal. Never rejects, because a full disk must not cost the model. */
  #store(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const write = async () => {
      this.#updateJournal()
      const text = this.#own && this.#recordText()
      if (text && text !== this.#saved) {
        const path = join(this.#member.peer.data, recordName)
        keepForeignJson(path, recordSchema)
        await writeFileAtomic(path, text, { mode: 0o600 })
      }
      this.#saved = text
      // The schema orders the fields, so a later start writes the same bytes.
      await this.#journalFile.write(journalSchema.safeParse(this.#journal).data ?? this.#journal)
    }
    this.#writing = this.#writing.then(write).catch((error) => {
      if (!this.#hasFailedToStore) this.#warn(error)
      this.#hasFailedToStore = true
    })
    return this.#writing
  }

  readonly #warn = (error: unknown): undefined => {
    this.#member.peer.log.warn('the record may be incomplete', { reason: reasonOf(error) })
  }
}
