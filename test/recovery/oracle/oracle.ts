/**
 * The oracle for restarts. Nobody attacks, the disks stay intact, and each accident ends while the others wait. Then:
 * - every round of every site counts, also in each signed record, unless its site has crashed after it signed;
 * - all members train from equal models in every round, and end with equal models;
 * - no site reports another result for a round that it has evaluated before;
 * - without quantisation, the final model has the bits of the undisturbed run.
 *
 * LEARN saves no messages, so a restart may cost a round (`assertCostsOneRound`). Its members may also train from
 * different models, but must end with one (`assertOneModel`).
 */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import type { DaemonOptions } from '../../../src/daemon/start/options.ts'
import { StatusTracker } from '../../../src/daemon/status/status-tracker.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { countRounds, type Rounds } from '../../../src/results/record/rounds.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { recordOf } from '../../virtual/listed-swarm.ts'
import { patienceMs, simulateDaemons, type VirtualSwarm } from '../../virtual/swarm.ts'
import { consortiumOf, type Setup, startScript, swarmOf } from './sites.ts'

export interface Stage {
  readonly swarm: VirtualSwarm
  /** Undoes changes to prototypes after the run. */
  readonly patches: DisposableStack
  /** Called when a site begins to train. */
  onTraining: (site: number, round: number) => void
  /** Whether the operator starts a daemon again that has ended in this way. */
  mayEndWith: (outcome: string, log: string) => boolean
  /** Whether a site must stay down for now. */
  isHeld: (site: number) => boolean
}

export interface Outcome {
  /** Each honest site's final model. */
  readonly models: readonly Float32Array[]
  /** The rounds that some member has completed. */
  readonly completed: ReadonlySet<number>
  /** For each round that has lacked updates at some member, their sites. */
  readonly missing: ReadonlyMap<number, readonly number[]>
  /** For each site's record, the number of rounds that it confirms for each member. */
  readonly recorded: readonly (readonly (number | undefined)[])[]
  /** The round with which the members have ended the run early. */
  readonly endedAfter: number | undefined
  /** The rounds that the model lacks according to the founder's record. */
  readonly lacking: Rounds
  /** For each site's record, the numbers of members that have signed each model. */
  readonly signers: readonly (readonly number[])[]
  /** For each site, the rounds in which its processes have begun to train. */
  readonly trainings: readonly (readonly number[])[]
  /** The sites that have replaced the model of their last round. */
  readonly followers: readonly number[]
  /** The sites that have warned that too few have signed their model. */
  readonly unconfirmed: readonly number[]
}

const digestOf = (model: Float32Array) => toHex(sha256(bytesOf(model)))

/** Stopped sites come back one by one, at this interval. */
const restartMs = 300

/** Rejects unless all sites finish, and train from equal models. @param prepare arranges the accidents */
export async function play(setup: Setup, prepare: (stage: Stage) => void = () => {}): Promise<Outcome> {
  const outcome = Promise.withResolvers<Outcome>()
  await simulateDaemons(setup.seed ?? 1, async (swarm) => {
    swarm.network.bytesPerMs = setup.bytesPerMs ?? Number.POSITIVE_INFINITY
    using patches = new DisposableStack()
    const stage: Stage = { swarm, patches, onTraining() {}, mayEndWith: () => false, isHeld: () => false }
    const trainings = Array.from({ length: setup.sites }, (): number[] => [])
    const learners = await addSites(setup, stage, trainings)
    if (setup.hasSilentAttacker) swarm.at(-1).attack = 'silent'
    const { missing, completed } = watchRounds(stage)
    prepare(stage)
    const peers = swarm.machines.map(({ id }) => id)
    for (const [site, machine] of swarm.machines.entries()) {
      machine.start(site === 0 ? { kind: 'found', swarm: swarmOf(setup, peers) } : swarm.at(0).invitation)
      await setTimeout(100)
    }
    await restartUntilDone(setup, stage, completed)

    const models = await Promise.all(learners.slice(0, swarm.honest.length).map((one) => one.parameters()))
    const records = await Promise.all(swarm.honest.map(recordOf))
    const recorded = records.map(({ members }) => members.map(({ observed }) => observed?.trained))
    const endedAfter = swarm.at(0).status?.ending?.step
    const lacking = records[0]?.lackingRounds ?? []
    const signers = records.map(({ models }) => models.map(({ savedBy }) => savedBy.length))
    const sitesThatLog = (text: string) =>
      swarm.honest.flatMap(({ lives }, site) => (lives.some(({ log }) => log.includes(text)) ? site : []))
    outcome.resolve({
      ...{ models, completed, missing, recorded, endedAfter, lacking, signers, trainings },
      followers: sitesThatLog('takes their common one'),
      unconfirmed: sitesThatLog('DAEMON_MODEL_UNCONFIRMED'),
    })
  })
  return outcome.promise
}

export function assertUnchanged(
  setup: Setup,
  { models, missing, recorded, signers }: Outcome,
  undisturbed: Outcome,
): void {
  assert.deepEqual(missing, new Map())
  // Nobody waits for a site that has signed. If it crashes then, too few signatures may reach it to confirm any round.
  const { rounds, f } = consortiumOf(setup)
  const haveAllSigned = signers.some(([count]) => count === setup.sites)
  const isLeftBehind = (site: number) =>
    haveAllSigned && setup.victims.includes(site) && Number(signers[site]?.[0]) <= f
  assert.deepEqual(new Set(recorded.filter((_, site) => !isLeftBehind(site)).flat()), new Set([rounds]))
  assert.equal(new Set(models.map(digestOf)).size, 1, 'the final models differ')
  if (!setup.isQuantised) assert.deepEqual(models, undisturbed.models, 'the final model has changed')
}

/** A restart costs each victim at most one round. It costs the others and the model none, unless there are over f victims. */
export function assertCostsOneRound(setup: Setup, { models, completed, missing }: Outcome): void {
  const { rounds, f } = consortiumOf(setup)
  const commonCost = setup.victims.length + Number(setup.hasSilentAttacker ?? false) > f ? 1 : 0
  assert.equal(new Set(models.map(digestOf)).size, 1, 'the final models differ')
  for (const [site, [roundsInModel = 0]] of models.entries()) {
    const lacking = rounds - Math.round(roundsInModel)
    assert.ok(lacking >= 0 && lacking <= commonCost, `the model of site ${site} lacks ${lacking} rounds`)
    const least = rounds - (setup.victims.includes(site) ? 1 : commonCost)
    const counted = [...completed].filter((round) => !missing.get(round)?.includes(site))
    assert.ok(counted.length >= least, `site ${site} counts only in the rounds ${counted}`)
  }
}

/** All honest sites end with the same bits, and each record has enough signatures, all for that model. */
export function assertOneModel(setup: Setup, { models, signers, unconfirmed }: Outcome): void {
  assert.equal(new Set(models.map(digestOf)).size, 1, 'the final models differ')
  for (const [site, counts] of signers.entries()) {
    // Nobody waits for a site that has signed its model, and then restarts slowly.
    const isExcused = unconfirmed.includes(site) && setup.victims.includes(site) && setup.scriptStartMs
    const isSound = counts.length === 1 && (Number(counts[0]) > consortiumOf(setup).f || isExcused)
    assert.ok(isSound, `the models in the record of site ${site} have ${counts.join(' and ')} signers`)
  }
}

/** The model has the round with which the run ends, and every other round that the record does not name. */
export function assertEndsWhole({ models, endedAfter, lacking }: Outcome, mayLack: number): void {
  assert.ok(endedAfter !== undefined, 'the run has not ended early')
  assert.ok(countRounds(lacking) <= mayLack, `the model lacks the rounds ${lacking.join(' and ')}`)
  // Under LEARN, the model can hold half of a round that counts as lacking. The margin is for quantised gradients.
  const roundsInModels = models.map(([count = 0]) => Math.floor(count + 0.25))
  assert.deepEqual(new Set(roundsInModels), new Set([endedAfter - countRounds(lacking)]))
}

/** Returns a list that always has the learner of each site's latest process. */
async function addSites(setup: Setup, stage: Stage, trainings: readonly number[][]): Promise<Learner[]> {
  const { swarm } = stage
  const learners: Learner[] = []
  const startModels = new Map<number, string>()
  for (let site = 0; site < setup.sites; site++) {
    const machine = await swarm.add()
    const onTraining = (round: number, model: Float32Array) => {
      if (!startModels.has(round)) startModels.set(round, digestOf(model))
      // Under LEARN, members keep models that differ, and the next exchange brings them together.
      if (startModels.get(round) !== digestOf(model) && !setup.countsRounds)
        swarm.violations.push(`${machine.name} trains round ${round} from another model`)
      trainings[site]?.push(round)
      stage.onTraining(site, round)
    }
    const losses = new Map<number, number | null>()
    const onEvaluation: DaemonOptions['onEvaluation'] = ({ step, loss }) => {
      if (!losses.has(step)) losses.set(step, loss)
      if (losses.get(step) !== loss && !setup.countsRounds)
        swarm.violations.push(`${machine.name} rewrites its result of round ${step}`)
    }
    machine.optionsFor = () => {
      const learner = startScript(setup, site, machine, onTraining)
      learners[site] = learner
      const ledger = setup.isPrivate ? `${machine.disk.directory}/ledger` : undefined
      const startsSlowly = setup.scriptStartMs && machine.lives.length > 1
      const script = startsSlowly
        ? { learnerFor: () => setTimeout(setup.scriptStartMs, learner) }
        : { learner }
      return { ...script, stream: setup.streams, ledger, onEvaluation }
    }
  }
  return learners
}

function watchRounds({ swarm, patches }: Stage): Pick<Outcome, 'missing' | 'completed'> {
  const completed = new Set<number>()
  const missing = new Map<number, number[]>()
  const { recordStep } = StatusTracker.prototype
  StatusTracker.prototype.recordStep = function (report, ...rest) {
    const sites = swarm.machines.flatMap(({ id }, site) =>
      report.gradient?.missing.includes(id) ? site : [],
    )
    if (sites.length > 0) missing.set(report.step, sites)
    completed.add(report.step)
    recordStep.call(this, report, ...rest)
  }
  patches.defer(() => Object.assign(StatusTracker.prototype, { recordStep }))
  return { missing, completed }
}

async function restartUntilDone(
  { victims, absenceMs = 0, scriptStartMs = 0, evaluationMs = 0 }: Setup,
  stage: Stage,
  completed: Outcome['completed'],
): Promise<void> {
  const { swarm } = stage
  const last = swarm.machines[victims.at(-1) ?? -1]
  const findStopped = () => {
    const stopped = swarm.machines.filter(
      ({ life }, site) => (life.outcome ?? 'done') !== 'done' && !stage.isHeld(site),
    )
    return stopped.find((machine) => machine !== last || absenceMs === 0) ?? stopped[0]
  }
  for (;;) {
    const isOver = () => swarm.honest.every(({ life }) => life.outcome === 'done')
    await swarm.until(() => findStopped() ?? isOver(), 2 * patienceMs + scriptStartMs + evaluationMs)
    const machine = findStopped()
    if (machine === undefined) return
    const { outcome = '', log } = machine.life
    assert.ok(
      outcome === 'killed' || stage.mayEndWith(outcome, log),
      `${machine.name} has ended with ${outcome}`,
    )
    // Before the first round has ended, nobody knows how long a round takes.
    await setTimeout(restartMs + (machine === last && completed.size > 0 ? absenceMs : 0))
    machine.start()
  }
}
