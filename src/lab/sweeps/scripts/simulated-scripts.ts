/** The scripts of one simulated run. They are founded, checked and set up by the functions that daemons use. */

import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { minMeasuredRounds, needsMeasuring } from '../../../agreement/measuring-round.ts'
import { isLargeModel } from '../../../agreement/model-buffers.ts'
import { daemonError } from '../../../daemon/errors.ts'
import { foundingModel } from '../../../daemon/launch/founding-model.ts'
import { withModelOf, withOutline } from '../../../daemon/launch/up-trainer.ts'
import { otherMemberWarning, requireSignedFacts } from '../../../daemon/learner/compare-stated-facts.ts'
import { checkLearner } from '../../../daemon/learner/open-learner.ts'
import { scriptFacts } from '../../../daemon/learner/script-facts.ts'
import { statisticsWarnings } from '../../../daemon/learner/script-statistics.ts'
import {
  canBreakConstraints,
  checkScriptFit,
  checkScriptStatistics,
} from '../../../daemon/start/script-fit.ts'
import { modelError } from '../../../model/errors.ts'
import { type Learner, type StepsOptions, wrapLearner } from '../../../model/learner.ts'
import { startPrivate } from '../../../model/private/own-learner.ts'
import { digestOfColumns, encodeFeatureStatistics } from '../../../model/trainer/feature-statistics.ts'
import { startsJavaScript } from '../../../model/trainer/script-language.ts'
import type { Trainer } from '../../../model/trainer/trainer.ts'
import { withMomentumAt } from '../../../model/training/momentum.ts'
import type { ProtocolPlan } from '../../../protocols/protocol.ts'
import { checkPrivateSwarm } from '../../../settings/swarm-file/private-swarm.ts'
import { type ResolvedSwarm, resolveSwarm } from '../../../settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../util/log.ts'
import { shareGpus } from '../../rehearsal/gpu-sharing.ts'
import { sharedEnvironment } from '../../rehearsal/member-process.ts'
import { type ArmLearners, pendingLearner } from '../../runs/arm-learners.ts'
import { type ArmPrivacy, armPrivacy } from '../../runs/arm-privacy.ts'
import type { ResolvedArm } from '../../scenarios/resolve-arm.ts'
import { scriptDatasets, simulatedName } from '../../scenarios/script-arm.ts'
import { combineStatistics } from './common-statistics.ts'
import { MemberScript, type MemberScriptOptions } from './member-script.ts'
import { threadsOfScript } from './share-cores.ts'
import { openSimulationMemory } from './simulation-memory.ts'

type SharedOptions = Pick<MemberScriptOptions, 'command' | 'folders' | 'files' | 'timeoutMs' | 'failure'>

export class SimulatedScripts implements AsyncDisposable {
  /** The common statistics as JSON, once the scripts have started and asked for them. */
  statistics: string | undefined
  readonly #arm: ResolvedArm
  readonly #options: SharedOptions
  readonly #privacy: ArmPrivacy | undefined
  readonly #statisticsPath: string
  readonly #members: MemberScript[] = []
  readonly #warnings: string[] = []
  /** After `start`, it includes the founder's model. */
  #swarm: ResolvedSwarm
  #firstModel: Float32Array = new Float32Array()

  /** @throws SWARM_*, PRIVACY_* if daemons would refuse these settings */
  constructor(arm: ResolvedArm, options: SharedOptions) {
    this.#arm = arm
    this.#options = options
    this.#swarm = swarmOfArm(arm)
    checkPrivateSwarm(this.#swarm)
    this.#privacy = armPrivacy(arm)
    this.#statisticsPath = join(options.folders.scratch, 'statistics.json')
  }

  get plan(): ProtocolPlan {
    return { ...this.#swarm.plan, ...this.#arm.rules }
  }

  /** Each warning stands once, with its members' names unless all honest ones have it. */
  get warnings(): string[] {
    const byMember = this.#members.map(({ warnings }) => warnings)
    const named = [...new Set(byMember.flat())].map((text) => {
      const positions = byMember.flatMap((warnings, position) => (warnings.includes(text) ? position : []))
      const isCommon = this.#arm.honest.every((position) => positions.includes(position))
      return isCommon ? text : `${positions.map(simulatedName).join(', ')}: ${text}`
    })
    return [...new Set(this.#warnings), ...named]
  }

  member(position: number): MemberScript {
    const member = this.#members[position]
    if (member === undefined) throw new RangeError(`there is no member ${position}`)
    return member
  }

  /** Starts all scripts, and gives them the first member's model. @throws SCENARIO_TRAINER_FAILED */
  async start(): Promise<ArmLearners> {
    await this.#createMembers()
    await Promise.all(this.#members.map((member) => member.start()))
    await this.#startWithStatistics()

    const founder = this.member(0).trainer
    this.#swarm = withModelOf(await foundingModel(founder, this.#swarm, {}), this.#swarm)
    this.#firstModel = await founder.parameters()
    for (const member of this.#members) await member.attempt(() => this.#admit(member.trainer))

    this.#compareFacts()
    this.#warnIfTooShortToMeasure(founder)
    const learners = await Promise.all(this.#members.map((_, position) => this.#openLearner(position)))

    const { layout, tables, dimension } = founder
    return {
      learners,
      layout,
      tables,
      privacy: this.#privacy,
      hasOwnTests: true,
      measure: (position, _, options) => this.member(position).measure(options),
      recreate: (position) => {
        learners[position] = this.#restart(position, dimension)
        return learners[position]
      },
    }
  }

  /** Lets a member's script run to its end. @throws SCENARIO_TRAINER_FAILED */
  async finish(position: number): Promise<void> {
    await this.member(position).finish()
  }

  /** Returns undefined for a small model. Call it after `start`. */
  openMemory(): ReturnType<typeof openSimulationMemory> | undefined {
    if (!isLargeModel(this.plan.dimension)) return undefined

    const { folders, failure } = this.#options
    return openSimulationMemory(folders.scratch, (error) => failure.abort(error))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Idle scripts are killed either way. The abort also ends those that still start or train.
    this.#options.failure.abort()
    await Promise.all(this.#members.map((member) => member.kill()))
  }

  async #createMembers(): Promise<void> {
    const { settings } = this.#arm
    const datasets = scriptDatasets(settings)
    const gpuVariablesOf = shareGpus(settings.n)
    const threads = threadsOfScript(settings.n)

    for (let position = 0; position < settings.n; position++) {
      const member = position + 1
      const state = join(this.#options.folders.scratch, `peer-${member}`)
      await mkdir(state)

      const identity = { member, name: simulatedName(position), dataset: datasets[position] }
      const run = { ...scriptFacts(this.#swarm, identity, 'swarm'), state }
      const environment = { ...(await sharedEnvironment(threads)), ...gpuVariablesOf(member) }
      this.#members.push(
        new MemberScript({ ...this.#options, run, environment, isAttacked: this.#arm.attacks.size > 0 }),
      )
    }
  }

  /** Refuses a script that a daemon would refuse. */
  async #admit(trainer: Trainer): Promise<void> {
    const swarm = this.#swarm
    checkScriptStatistics(swarm, trainer)
    await requireSignedFacts(swarm.settings, trainer, silentLog, async () => {})
    checkLearner(swarm, trainer)
    checkScriptFit(swarm, 'simulated', trainer)

    if (this.#privacy !== undefined && !trainer.isPrivate) {
      const step = trainer.isJavaScript ? 'privateStep' : 'private_gradient'
      const reason = `it adds no noise, and the swarm is private. Train by swarm.${step}`
      throw daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
    }
  }

  /** Daemons tell each other their facts. Here each member names only the first that differs from it. */
  #compareFacts(): void {
    const { privacy, scriptModel } = this.#swarm.settings
    if (privacy !== undefined) return

    const signed = scriptModel?.facts ?? {}
    const stated = this.#members.map(({ trainer }) => trainer.facts ?? {})
    for (const [position, own] of stated.entries()) {
      const [warning] = stated.flatMap(
        (theirs, other) => otherMemberWarning({ own, signed, theirs }, simulatedName(other)) ?? [],
      )
      if (warning !== undefined) this.member(position).trainer.warnings.add(warning, 'another member')
    }
  }

  #warnIfTooShortToMeasure({ layout }: Trainer): void {
    const { plan, settings } = this.#swarm
    if (needsMeasuring(plan, layout) && settings.training.steps < minMeasuredRounds)
      this.#warnings.push(
        modelError({ code: 'MODEL_TOO_SHORT_TO_MEASURE', rounds: minMeasuredRounds }).message,
      )
  }

  /** Starts the scripts again that have asked for common statistics. */
  async #startWithStatistics(): Promise<void> {
    const first = this.member(0).ownStatistics
    const { settings } = first ? withOutline(this.#swarm, digestOfColumns(first), false) : this.#swarm
    const isJavaScript = startsJavaScript(this.#options.command)
    for (const member of this.#members)
      await member.attempt(() =>
        checkScriptStatistics({ settings }, { ownStatistics: member.ownStatistics, isJavaScript }),
      )

    const ofMembers = this.#members.flatMap(({ ownStatistics }) => ownStatistics ?? [])
    const common = combineStatistics(ofMembers, settings, (sentence) => this.#warnings.push(sentence))
    if (common === undefined) return

    this.#warnings.push(...ofMembers.flatMap((own) => statisticsWarnings(own, common)))
    this.statistics = encodeFeatureStatistics(common)
    await writeFile(this.#statisticsPath, this.statistics)
    await Promise.all(this.#members.map((member) => member.start(this.#statisticsPath)))
  }

  async #openLearner(position: number): Promise<Learner> {
    const { protocol, settings, plan } = this.#swarm
    const { trainer } = this.member(position)

    await trainer.load(this.#firstModel, { isLent: true })

    if (canBreakConstraints(this.#swarm)) trainer.watchConstraints()
    if (isProbed(this.#arm, position)) trainer.recordGradients()
    const privacy = this.#privacy?.members[position]
    if (privacy !== undefined) await startPrivate(trainer, privacy)

    // The scripts end with this swarm, after their warnings have been read.
    const learner = wrapLearner(trainer, {
      close: async () => {},
      takeSteps: this.#arm.attacks.has(position) ? undefined : (options) => trainInPlace(trainer, options),
    })
    const { momentum, scriptMomentum = momentum } = settings.training
    return withMomentumAt(protocol.momentum ?? 'worker', learner, {
      momentum: scriptMomentum,
      buffers: plan.buffers,
    })
  }

  /** After a crash, the script starts again with its state directory. */
  #restart(position: number, dimension: number): Learner {
    const member = this.member(position)
    const opening = member
      .start(this.statistics && this.#statisticsPath)
      .then(() => this.#openLearner(position))
    opening.catch((error: unknown) => this.#options.failure.abort(error))
    return { ...pendingLearner(opening, dimension), size: () => member.trainer.size(), close: async () => {} }
  }
}

/** Leaves the trained model in the script's memory, as a daemon does, which saves three vectors. */
async function trainInPlace(trainer: Trainer, { batches, signal }: StepsOptions): Promise<void> {
  for (const batch of batches) {
    signal?.throwIfAborted()
    const unapplied = await trainer.descend(batch, () => false)
    if (unapplied !== undefined) await trainer.apply(unapplied)
  }
}

/** Returns the swarm whose file would have the arm's settings. The simulator adds rules and embedding tables itself. */
function swarmOfArm({ settings }: ResolvedArm): ResolvedSwarm {
  const { n, f, seed, config, training, privacy, synchrony } = settings
  const { rule, modelRule } = settings.agreement
  const agreement = {
    ...settings.agreement,
    rule: typeof rule === 'string' ? rule : 'own:simulated',
    modelRule: typeof modelRule === 'string' ? modelRule : undefined,
  }
  const swarm = resolveSwarm({
    defaults: 'plain',
    n,
    f,
    seed,
    config,
    training,
    privacy,
    synchrony,
    agreement,
  })
  return { ...swarm, fileFormat: 'script-1' }
}

/** Whether an attack may ask for gradients on this member's samples. */
function isProbed({ attacks }: ResolvedArm, position: number): boolean {
  return attacks
    .values()
    .some(({ readsModel, samples }) => samples === 'all' || (readsModel === true && attacks.has(position)))
}
