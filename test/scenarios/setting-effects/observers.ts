/** What daemons and their scripts receive or do under given settings. No observer reads a setting itself. */
import { setTimeout } from 'node:timers/promises'
import { checkLearner } from '../../../src/daemon/learner/open-learner.ts'
import { scriptFacts } from '../../../src/daemon/learner/script-facts.ts'
import { checkScriptStatistics } from '../../../src/daemon/start/script-fit.ts'
import { formatTag } from '../../../src/messaging/tag.ts'
import { trainingLimitMs } from '../../../src/messaging/waiting/wait-times.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import {
  type ExternalLearner,
  type Learner,
  type ScriptModel,
  wrapLearner,
} from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { scriptEnvironment } from '../../../src/model/trainer/script-environment.ts'
import type { Trainer } from '../../../src/model/trainer/trainer.ts'
import { newIdentity } from '../../../src/peer/identity.ts'
import { memberCount } from '../../../src/peer/membership/roster.ts'
import { roundTimes } from '../../../src/protocols/local-steps/commitments/round-times.ts'
import { runOptions, scheduleOf } from '../../../src/protocols/run-options.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import { privacyTarget, withoutNoise } from '../../../src/settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import type { CodedError } from '../../../src/util/coded-error.ts'
import { simulateDaemons } from '../../virtual/swarm.ts'

/** Takes assignments as for `--set`, in which M0, M1 and so on stand for the members' ids. */
export type Observer = (set: readonly string[]) => unknown

const dimension = 8
const common = [`model=${dimension}`, 'training.steps=3', 'agreement.protocol=local-steps:local=1']

const anyPeers = await Promise.all(Array.from({ length: 6 }, async () => (await newIdentity()).peer))

export function swarmWith(set: readonly string[], peers = anyPeers): ResolvedSwarm {
  const withIds = set.map((text) => text.replaceAll(/\bM(\d)\b/g, (_, i) => `${peers[Number(i)]}`))
  return newSwarm([...common, ...withIds])
}

/** @param script if given, its buffers are a running variance */
export function asScript(learner: Learner, script?: ScriptModel): ExternalLearner {
  const variances = script ? [{ name: 'running_var', shape: [script.buffers] }] : []
  const layout = layoutOf([{ name: 'w', shape: [dimension - (script?.buffers ?? 0)] }, ...variances])
  return { ...learner, layout, script, firstModel: 'a'.repeat(64) }
}

/** Each member pulls the model in another direction, so that rules differ. */
export const learnerOf = (member: number): Learner =>
  quadraticLearner({
    center: Float32Array.from({ length: dimension }, (_, i) => ((member + 1) * (i + 2)) % 7),
    schedule: { kind: 'constant', rate: 0.5 },
  })

/** Runs whole daemons in virtual time. The fourth member may never start, or lose power in its second round. */
const daemons =
  (fourth: 'stays' | 'dies' | 'is absent'): Observer =>
  async (set) => {
    let seen: unknown
    await simulateDaemons(1, async (swarm) => {
      for (const _ of anyPeers) await swarm.add()
      const founded = swarmWith(
        set,
        swarm.machines.map(({ id }) => id),
      )
      // The other machines only lend their ids.
      swarm.machines.splice(fourth === 'is absent' ? 3 : memberCount(founded.roles))
      const members = swarm.machines
      const events = members.map((): string[] => [])
      for (const [i, machine] of members.entries()) {
        swarm.createLearner = () => learnerOf(i)
        machine.size = 100 * (i + 1)
        machine.optionsFor = (learner) => ({
          learner: asScript(
            wrapLearner(learner, {
              gradient(options) {
                events[i]?.push(machine.disk.backUp().has('model.safetensors') ? 'saved' : 'unsaved')
                if (options.keepsModelsEqual) events[i]?.push('rounds alike')
                if (fourth === 'dies' && i === 3 && options.step === 2) machine.cutPower()
                return learner.gradient(options)
              },
              evaluate() {
                events[i]?.push('evaluate')
                return learner.evaluate({})
              },
            }),
            founded.settings.scriptModel,
          ),
        })
        machine.start(i === 0 ? { kind: 'found', swarm: founded } : swarm.at(0).invitation)
        await setTimeout(100)
      }
      const isRefused = () => members.some(({ life }) => life.outcome?.startsWith('PEER_'))
      const hasEnded = () => members.every(({ life }) => life.outcome !== undefined)
      const isOverdue = () => fourth === 'is absent' && swarm.clock.now() > 15_000
      await swarm.until(() => hasEnded() || isRefused() || isOverdue())
      seen = {
        events,
        seconds: fourth === 'dies' ? Math.round(swarm.clock.now() / 1000) : undefined,
        members: await Promise.all(
          members.map(async ({ life, status }) => ({
            outcome: life.outcome,
            shown: [status?.swarm.name, status?.names],
            roundMs: Math.round(Number(life.gradients.at(-1)?.atMs) - Number(life.gradients.at(-2)?.atMs)),
            messages: life.signed.map(formatTag),
            models: [...life.gradients.map(({ model }) => model), await life.learner.parameters()].join(' '),
          })),
        ),
      }
    })
    return seen
  }

export const training = daemons('stays')
export const outage = daemons('dies')
export const absence = daemons('is absent')

export const environment: Observer = (set) => {
  const swarm = swarmWith(set)
  const facts = scriptFacts(swarm, { member: 1, name: 'a', dataset: swarm.dataset }, 'swarm')
  return scriptEnvironment('socket', { run: { ...facts, state: '.' } })
}

export const mechanism: Observer = (set) => {
  const swarm = swarmWith(set)
  return [privacyTarget(swarm), withoutNoise(swarm.settings)?.clip]
}

/** Why a member's script is refused. */
export const refusal: Observer = (set) => {
  const [swarm, script] = [swarmWith(set), asScript(learnerOf(0))]
  try {
    checkLearner(swarm, script)
    return checkScriptStatistics(swarm, script as Trainer)
  } catch (error) {
    return (error as CodedError).message
  }
}

/** How a round waits, and for how many exchanges. */
export const waiting: Observer = (set) => {
  const { settings, protocol, plan, window } = swarmWith(set)
  const { wait } = runOptions({ protocol, plan, window, ...scheduleOf(settings) })
  return [Object.keys(wait), window, protocol.assess(plan).phases.map(({ rounds }) => rounds(1))]
}

/** The times of a round with commitments, if training takes a second. */
export const roundLimits: Observer = (set) => {
  const { settings, plan } = swarmWith(set)
  const { synchrony } = scheduleOf(settings)
  const times = roundTimes(synchrony, plan, 8)
  return [times, trainingLimitMs(synchrony, times, 1000)]
}
