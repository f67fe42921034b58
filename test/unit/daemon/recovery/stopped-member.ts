/** The state directory of a stopped member, and the stubs with which a test opens its recovery. */
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import { openRecovery } from '../../../../src/daemon/recovery/open-recovery.ts'
import type { OpenRecoveryOptions } from '../../../../src/daemon/recovery/recovery-inputs.ts'
import { ServedModels } from '../../../../src/daemon/recovery/served-models.ts'
import { readCheckpoint, writeCheckpoint } from '../../../../src/daemon/state/checkpoint.ts'
import {
  readReservation,
  type StoredMembership,
  writeReservation,
} from '../../../../src/daemon/state/state-directory.ts'
import { answered } from '../../../../src/peer/membership/json-call.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { Cleanup } from '../../../../src/util/cleanup.ts'
import { createLog } from '../../../../src/util/log.ts'
import { initSwarm, likeScript } from '../../../harness/init-swarm.ts'
import { begun, openStateDirectory } from '../saved-rounds/state-directory.ts'
import { members } from './saved-start.ts'

export const run = 'ab'.repeat(16)
export const swarm = initSwarm(likeScript(8), { n: 4, f: 1, training: { steps: 10 } })
const { dimension } = swarm.plan
export const modelOf = (step: number, value = step) => ({
  step,
  parameters: new Float32Array(dimension).fill(value),
})

export const swarmWith = (changes: SwarmInput) =>
  resolveSwarm({ defaults: 'plain', ...swarm.settings, ...changes })

export const membershipWith = (changes: Partial<StoredMembership>) =>
  ({ signed: { roster: { run } }, hasBegun: true, ...changes }) as StoredMembership

/** All other members attest and send `model`. */
export function othersHold(model: StepModel): Partial<OpenRecoveryOptions> {
  const served = new ServedModels({ latest: () => model })
  return {
    askForAttestation: async () => answered({ model: await attestationOf(model) }),
    async fetchFile(peer, { sink }) {
      for (const piece of served.read(peer, 0)) sink?.append(piece)
      return new Uint8Array()
    },
  }
}

/** An earlier process has left the checkpoint of round 4, and has begun to train for round 5. */
export async function stopped(t: TestContext) {
  const directory = await openStateDirectory(t)
  const { data } = directory
  await writeCheckpoint(data, modelOf(4), { run, steps: 10 })
  await writeReservation(data, { run, floor: 4, changes: 0 })
  await directory.start({ run, floor: () => 4 }).beginRound(begun(5))
  directory.chargeStep()

  const events: string[] = []
  /** The first weight of each model that the learner has loaded. */
  const loaded: unknown[] = []
  const time = { ms: 0 }
  const lifetime = { cleanup: new Cleanup(), signal: t.signal }
  const log = createLog({ level: 'warn', format: 'text', write: (line) => directory.warnings.push(line) })
  const checkpoint = (): Promise<StepModel | undefined> =>
    readCheckpoint(data, run, new Float32Array(dimension))
  const checkpointStep = async () => (await checkpoint())?.step
  const floor = async () => (await readReservation(data, run))?.floor

  const open = async (changes: Partial<OpenRecoveryOptions> = {}) => {
    const options = {
      swarm,
      kept: {},
      changes: 0,
      isEnded: false,
      isHonest: true,
      withheld: directory.withheld(),
      membership: membershipWith({}),
      mesh: {
        self: 'self',
        members: members.map((peer) => ({ peer, role: 'peer' })),
        advance() {},
        clock: { now: () => time.ms, sleep: () => new Promise(() => {}) },
        greeter: { states: new Map() },
        publish: async () => events.push(`sign with floor ${await floor()}`),
      },
      learner: {
        parameters: async () => modelOf(0).parameters,
        load: async ([first]: Float32Array) => loaded.push(first),
      },
      tracker: { setStep() {}, enterPhase() {}, histories: { whyUntrained() {} } },
      served: { release() {} },
      record: {
        exchange: { connected: () => new Set(members) },
        flush: async () => events.push(`flush the record at checkpoint ${await checkpointStep()}`),
      },
      ...changes,
    }
    const peer = { data, log, fail: () => events.push('fail') }
    return (await openRecovery(peer, options as unknown as OpenRecoveryOptions, lifetime)) ?? assert.fail()
  }

  /** Opens a process, and lets it begin to train. */
  const resume = async () => {
    const recovery = await open()
    recovery.rules.start()
    for (const peer of members) recovery.rules.heardHello(peer, 1, 0)
    assert.deepEqual(recovery.rules.decide(0, 0), { is: 'learn', step: 5 })
    return recovery
  }

  return { ...directory, events, loaded, time, lifetime, checkpoint, checkpointStep, open, resume }
}
