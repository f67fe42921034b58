/**
 * A member's part in the results of all sites' cases: it publishes its grouped scores once in a run, and stores and pools
 * those that it receives. The report is on disk before it is sent, so a restart can only repeat it.
 */

import { minimumOf } from '../../data/common/minimum-count.ts'
import type { EvaluateOptions, Evaluation } from '../../model/learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { Host } from '../../peer/host/host.ts'
import { metricsTimeoutMs, scoresGraceMs } from '../../peer/limits/notes.ts'
import { maxAttackersByRole } from '../../protocols/roles.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { runIdOf } from '../../results/record/statement.ts'
import type { PooledStatus } from '../../results/scores/comparisons.ts'
import { casesForGroups, groupScores } from '../../results/scores/group-scores.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import { publishedSizesOf, type ScoreReport } from '../../results/scores/score-report.ts'
import { allScoresOf } from '../../results/scores/site-scores.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { findSetAside } from '../state/damage/damaged-files.ts'
import { isPresent } from '../state/damage/unreadable-file.ts'
import { isUpgraded } from '../state/format.ts'
import { statePath } from '../state/state-files.ts'
import type { JsonFile } from '../state/stored-file.ts'
import {
  pooledStatusOf,
  type ScorePublication,
  type StoredScores,
  type StoredSiteScores,
  scoresFile,
  scoresName,
  toStored,
} from '../state/stored-scores.ts'
import type { AdmittedPeer } from './become-member.ts'
import { ownContentOf, reachesMinimum } from './own-publication.ts'
import { OwnReports } from './own-report.ts'
import {
  describeWithheld,
  lostRecord,
  noEvaluation,
  raisedMinimum,
  whyTooSimilar,
  whyUnscored,
} from './own-scores.ts'
import { globalChannel, ownChannel } from './score-channels.ts'
import { signPublication } from './score-copies.ts'
import { ScoreExchange } from './score-exchange.ts'

/** Reports that arrive within this time are stored and pooled together. */
const storePauseMs = 1_000

/** The user of a rehearsal holds all sites' data, and gets exact figures. */
const isRehearsed = (): boolean => process.env.MEDOID_REHEARSAL !== undefined

const notSaved = (error: unknown): string =>
  `${scoresName} could not be saved (${reasonOf(error)}). Make room, and start again`

export class ScoreKeeper {
  readonly #member: AdmittedPeer
  readonly #file: JsonFile<StoredScores>
  readonly #exchange: ScoreExchange<ScorePublication>
  readonly #second: OwnReports
  readonly #minCount: number
  readonly #isPublishing: boolean
  #earlierSizes: StoredScores['earlierSizes'] = []
  #allScores: StoredSiteScores | undefined
  /** Whether the file of an earlier process is damaged, so that this member may have published already. */
  /** A consent to `--publish-scores` from 0.13.0 or earlier did not cover the class sizes of the training data. */
  #hidesTrainedSizes = false
  #hasLostFile = false
  #hasNewReport = false
  /** This member's report, with the sentence about its withheld cases, while it could not be stored. */
  #unsaved: { readonly publication: ScorePublication; readonly withheld: string | undefined } | undefined
  /** Whether the file lacks a report, also after a write that has failed. */
  #isFileBehind = false
  #pooled: PooledStatus | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(member: AdmittedPeer, host: Host) {
    const { peer, swarm } = member
    const { publishScores, attack, minCount } = peer.options
    this.#member = member
    this.#file = scoresFile(peer.data)
    this.#exchange = new ScoreExchange(globalChannel, host, this.#run, () => this.#storeSoon())
    this.#minCount = minimumOf(swarm.settings, minCount, peer.log.warn).count
    this.#isPublishing = publishScores === true && attack === undefined
    this.#second = new OwnReports(member, host, this.#run, this.#minCount, () => this.#storeSoon())
  }

  /** Reads what earlier processes have stored, and begins to receive reports. */
  async open(): Promise<void> {
    const { peer, privacy } = this.#member
    if (privacy !== undefined) return
    this.#hidesTrainedSizes = await isUpgraded(peer.data)
    const stored = await this.#file.read()
    this.#hasLostFile =
      (stored === undefined && isPresent(statePath(peer.data, scoresName))) ||
      (await findSetAside(peer.data, scoresName)) !== undefined
    if (stored !== undefined) await this.#restore(stored)

    peer.cleanup.add(async () => {
      this.#isClosed = true
      await this.#flush()
    })
    for (const exchange of this.#exchanges) {
      if (this.#member.membership.hasBegun) exchange.seekCopiesOf(this.#others)
      await exchange.serve()
    }
    const { learner } = peer.options
    if (this.#owesReport && learner instanceof Trainer && !learner.evaluates) this.#warn(noEvaluation)
  }

  /** The further options for an evaluation that `check` or `publish` gets. */
  get evaluateOptions(): EvaluateOptions {
    return this.#owesReport ? casesForGroups : {}
  }

  /** Warns before the training if the run will have no scores to publish. */
  check(evaluation: Evaluation): void {
    const isBusy = evaluation.fromScript?.source === 'training'
    const reason = this.#owesReport && !isBusy && whyUnscored(evaluation)
    if (reason) this.#warn(reason)
  }

  /** Sends the scores of the final model's evaluation, or else the stored ones. Never rejects. */
  async publish(evaluation: Evaluation): Promise<void> {
    const { membership, privacy } = this.#member
    if (privacy !== undefined) return
    if (this.#owesReport) await this.#makeReport(evaluation)

    const own = this.#own
    // A restart may have raised the minimum count.
    const isAllowed = reachesMinimum(own?.report, this.#minCount)
    if (this.#isPublishing && !isAllowed) this.#warn(raisedMinimum)
    if (this.#isPublishing && own !== undefined && isAllowed) this.#exchange.offer(own)
    // A member that was starting when the others called has missed their reports.
    else if (membership.hasBegun || this.#exchange.publications.size > 0) this.#exchange.askForMissing()

    this.#second.offer({ mayFollow: true })
    if (membership.hasBegun) this.#second.exchange.askForMissing()
  }

  /**
   * Publishes the second report under `--publish-own`, and waits for those of the others.
   *
   * @param measure is called only if the report is due
   */
  async publishOwn(
    measure: () => Promise<OwnResults>,
    { seconds, isRepeated }: Pick<DaemonReport, 'seconds' | 'isRepeated'>,
  ): Promise<void> {
    const second = this.#second
    if (!second.isPublishing) return
    const isDue = second.own === undefined
    const obstacle = isDue
      ? await this.#makeSecondReport(measure).catch(reasonOf)
      : second.isBelowMinimum && raisedMinimum
    if (obstacle) this.#warn(obstacle, '--publish-own')
    second.offer({ mayFollow: false })
    const isLate = isRepeated === true && isDue && !obstacle
    await second.meet({ others: this.#others, maxLiars: this.#maxLiars, runMs: 1000 * seconds, isLate })
    await this.#flush()
  }

  /** Call this before the others hear that this member has finished, because they may then leave. */
  async settle(signal: AbortSignal): Promise<void> {
    await this.#retryReport()
    await Promise.all(this.#exchanges.map((exchange) => exchange.settle(this.#maxLiars, signal)))
    const limitMs = this.#member.membership.hasBegun ? metricsTimeoutMs : scoresGraceMs
    await Promise.all(this.#exchanges.map((exchange) => exchange.fetchCopies(this.#others, limitMs, signal)))
  }

  /**
   * A member that has restarted near the end could leave before it has connected to all others, so it gives them a moment. They may need its copies.
   * One that adds its report to a finished run stays until the others can have started again too.
   */
  async meetAfterRestart(isRepeated: boolean, signal: AbortSignal): Promise<void> {
    const { peer: own, swarm, membership } = this.#member
    if (!membership.hasBegun || this.#exchanges.every(({ publications }) => publications.size === 0)) return

    const isLate = isRepeated && this.#hasNewReport
    if (isLate) own.log.info('offering the scores to the members that start again')
    const limitMs = isLate ? swarm.settings.limits.lingerMs : metricsTimeoutMs
    await Promise.all(this.#exchanges.map((exchange) => exchange.meet(this.#others, limitMs, signal)))
  }

  /** Puts the results into the status. Pooling many sites takes seconds, so call this when no member waits any more. */
  async conclude(): Promise<void> {
    await this.#retryReport()
    await this.#flush()
    this.#member.tracker.pooled = () => this.#results()
  }

  /** Stores the reports that are still only in memory. Never rejects. */
  async #flush(): Promise<void> {
    if (!this.#isFileBehind) return
    await this.#store().catch((error: unknown) =>
      this.#member.peer.log.warn(`${scoresName} could not be saved`, { reason: reasonOf(error) }),
    )
  }

  get #run(): string {
    const { document, signed } = this.#member.membership
    return runIdOf({ swarm: document, roster: signed }).roster
  }

  get #exchanges() {
    return [this.#exchange, this.#second.exchange]
  }

  get #others(): string[] {
    const { peer: own, history } = this.#member
    return history.current.members.map(({ peer }) => peer).filter((peer) => peer !== own.identity.peer)
  }

  get #own(): ScorePublication | undefined {
    const own = this.#exchange.publications.get(this.#member.peer.identity.peer)
    return own === 'invalid' ? undefined : own
  }

  get #owesReport(): boolean {
    return this.#isPublishing && this.#own === undefined
  }

  get #lastStep(): number {
    const { history, swarm } = this.#member
    return history.current.end ?? swarm.settings.training.steps
  }

  /** Each role has its own bound on attackers. */
  get #maxLiars(): number {
    const { history, swarm } = this.#member
    const { members, f } = history.current
    const roles = [...new Set(members.map(({ role }) => role))]
    return roles.map(maxAttackersByRole(swarm.protocol, f)).reduce((sum, count) => sum + count, 0)
  }

  async #restore({ roster, self, sites, earlierSizes }: StoredScores): Promise<void> {
    this.#earlierSizes = earlierSizes
    if (roster === this.#run) {
      for (const { peer, publication, ownPublication, allScores } of sites) {
        if (publication !== undefined) this.#exchange.publications.set(peer, publication)
        if (ownPublication !== undefined) this.#second.exchange.publications.set(peer, ownPublication)
        if (peer === self) this.#allScores = allScores
      }
      return
    }

    // `--rounds` has copied the finished run's file. Its results must not pass for this run's.
    const { publication, ownPublication } = sites.find(({ peer }) => peer === self) ?? {}
    const reports = [publication, ownPublication].flatMap(
      (one) => (typeof one === 'object' && one.report) || [],
    )
    this.#earlierSizes = [...earlierSizes, ...reports.map(publishedSizesOf)]
    this.#storeSoon()
    await this.#flush()
  }

  async #makeReport(evaluation: Evaluation): Promise<void> {
    const { peer } = this.#member
    const cases = evaluation.cases?.scored
    const obstacle = this.#hasLostFile ? lostRecord : whyUnscored(evaluation)
    if (obstacle !== undefined || cases === undefined) return this.#warn(obstacle ?? noEvaluation)

    const shown = this.#hidesTrainedSizes ? { ...cases, trainedSizes: undefined } : cases
    const report = groupScores(shown, this.#minCount)
    const similarity = whyTooSimilar(report, this.#sizesWith(this.#second.own?.report), this.#minCount)
    if (similarity !== undefined) return this.#warn(similarity)

    if (isRehearsed()) this.#allScores = toStored(allScoresOf(cases))
    const publication = await signPublication(globalChannel, peer.identity, this.#run, {
      step: this.#lastStep,
      report,
    })
    this.#unsaved = { publication, withheld: describeWithheld(cases, report, this.#minCount) }
    await this.#saveReport()
  }

  /** Returns the class sizes of all reports that this member has published so far. */
  #sizesWith(other: ScoreReport | undefined): StoredScores['earlierSizes'] {
    return other ? [...this.#earlierSizes, publishedSizesOf(other)] : this.#earlierSizes
  }

  /** Returns the reason if there is no report. */
  async #makeSecondReport(measure: () => Promise<OwnResults>): Promise<string | undefined> {
    if (this.#hasLostFile) return lostRecord
    const first = this.#own?.report
    const content = ownContentOf(await measure(), {
      minCount: this.#minCount,
      first,
      published: this.#sizesWith(first),
    })
    if (typeof content === 'string') return content

    const { identity } = this.#member.peer
    const { publications } = this.#second.exchange
    publications.set(
      identity.peer,
      await signPublication(ownChannel, identity, this.#run, { step: this.#lastStep, ...content }),
    )
    try {
      await this.#store()
      return undefined
    } catch (error) {
      publications.delete(identity.peer)
      this.#pooled = undefined
      return notSaved(error)
    }
  }

  /** A report counts only once it is on disk. After a failure, a later call tries again. */
  async #saveReport(): Promise<void> {
    if (this.#unsaved === undefined) return
    const { peer, warnings } = this.#member
    const { publication, withheld } = this.#unsaved
    this.#exchange.publications.set(peer.identity.peer, publication)
    try {
      await this.#store()
    } catch (error) {
      this.#exchange.publications.delete(peer.identity.peer)
      this.#pooled = undefined
      return this.#warn(notSaved(error))
    }

    this.#unsaved = undefined
    this.#hasNewReport = true
    // A script that was busy at the end has made up for its evaluation, or the disk has room again.
    const outdated = warnings.findIndex(({ code }) => code === 'DAEMON_NO_SCORES')
    if (outdated >= 0) warnings.splice(outdated, 1)
    if (withheld !== undefined) peer.log.info(withheld)
  }

  /** The disk may have been full at the evaluation. */
  async #retryReport(): Promise<void> {
    const publication = this.#unsaved?.publication
    await this.#saveReport()
    if (publication !== undefined && this.#unsaved === undefined) this.#exchange.offer(publication)
  }

  #warn(reason: string, option = '--publish-scores'): void {
    const { peer, warnings } = this.#member
    // A rehearsal passes the flag by itself, whatever the task.
    if (isRehearsed()) return
    if (
      warnings.some(
        ({ code, message }) => code === 'DAEMON_NO_SCORES' && message.includes(`${option} publishes`),
      )
    )
      return
    const warning = daemonError({ code: 'DAEMON_NO_SCORES', option, reason })
    warnings.push(warning)
    peer.log.warn(...logLineOf(warning))
  }

  #storeSoon(): void {
    if (this.#isClosed) return
    this.#isFileBehind = true
    this.#timer ??= setTimeout(() => void this.#flush(), storePauseMs)
  }

  async #store(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#pooled = undefined
    this.#isFileBehind = false
    try {
      await this.#file.write(this.#snapshot())
    } catch (error) {
      this.#isFileBehind = true
      throw error
    }
  }

  #results(): PooledStatus {
    if (this.#exchanges.every(({ publications }) => publications.size === 0)) return {}
    this.#pooled ??= pooledStatusOf(this.#snapshot())
    return this.#pooled
  }

  /** A removed member's report does not count, because f no longer covers that member. */
  #snapshot(): StoredScores {
    const { peer: own, swarm, history } = this.#member
    return {
      roster: this.#run,
      step: this.#lastStep,
      f: this.#maxLiars,
      self: own.identity.peer,
      sites: history.current.members.map(({ peer }) => ({
        peer,
        name: own.names.get(peer) ?? shortPeer(peer),
        evaluatesOnly: swarm.plan.evaluators?.has(peer) ?? false,
        publication: this.#exchange.publications.get(peer),
        ownPublication: this.#second.exchange.publications.get(peer),
        allScores: peer === own.identity.peer ? this.#allScores : undefined,
      })),
      earlierSizes: this.#earlierSizes,
    }
  }
}
