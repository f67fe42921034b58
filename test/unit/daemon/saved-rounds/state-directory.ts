/** A state directory in which a test plays the processes of one member, without a daemon. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import {
  type EarlierRoundOptions,
  findEarlierRound,
} from '../../../../src/daemon/saved-rounds/earlier-round.ts'
import { maxInlineBytes } from '../../../../src/daemon/saved-rounds/round-file.ts'
import { SavedRounds, type SavedRoundsOptions } from '../../../../src/daemon/saved-rounds/saved-rounds.ts'
import { readRuleState, writeRuleState } from '../../../../src/daemon/state/rule-state-file.ts'
import { writeMembership } from '../../../../src/daemon/state/state-directory.ts'
import type { Mesh, Tag } from '../../../../src/messaging/mesh.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import type { Ledger } from '../../../../src/privacy/ledger.ts'
import { WithheldRound } from '../../../../src/privacy/withheld-round.ts'
import { commitTags } from '../../../../src/protocols/local-steps/commitments/commitment-messages.ts'
import type { BegunRound } from '../../../../src/protocols/round-saver.ts'
import { updateTags } from '../../../../src/protocols/tags.ts'
import { formatSwarmDescription } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { createLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { writeFileAtomic } from '../../../../src/util/write-file.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'

export const commitOf = (step: number) => ({
  tag: { ...commitTags, step },
  bytes: Uint8Array.of(step),
  isOffer: false,
})

/** It is so large that it gets a file of its own. */
export const updateOf = (step: number) => ({
  tag: { ...updateTags, step },
  bytes: new Uint8Array(maxInlineBytes + 1).fill(step),
  isOffer: false,
})

/** The member `gone` has sent nothing since round 1. */
export function begun(step: number): BegunRound {
  const facts = { digest: '', size: 0, trainedNorm: 0, isBelieved: false, isIdle: false }
  const positions = [
    { ...facts, peer: 'present', step: step - 1, bytes: new Uint8Array(4) },
    { ...facts, peer: 'gone', step: 1, bytes: new Uint8Array(4) },
  ]
  return { step, isTooLateToTrain: false, withPositions: (use) => use(positions) }
}

export type StateDirectory = Awaited<ReturnType<typeof openStateDirectory>>

export async function openStateDirectory(t: TestContext) {
  const directory = await makeTemporaryDirectory('medoid-saved-')
  t.after(() => directory[Symbol.asyncDispose]())
  const data = directory.path
  const warnings: string[] = []
  const log = createLog({ level: 'warn', format: 'text', write: (line) => warnings.push(line) })
  const common = { data, run: 'run', changes: 0, steps: 10, log }
  const run = { charged: 0 }
  const ledger = { path: join(data, 'ledger'), runOf: () => run } as unknown as Ledger
  const withheld = () => new WithheldRound(ledger, 'swarm')
  const sent: string[] = []
  const send = ({ kind, step }: Tag) => void sent.push(`${kind} ${step}`)
  const mesh = { publish: async (tag: Tag) => send(tag), offer: send, advance() {} } as unknown as Mesh
  return {
    data,
    warnings,
    withheld,
    /** The messages that restarted processes have sent again. */
    sent,
    /** Starts a process whose clock stands still. */
    start: (changes: Partial<SavedRoundsOptions> = {}) =>
      new SavedRounds({
        ...{ ...common, bytes: 0, withheld: withheld(), histories: { whyUntrained: () => undefined } },
        stateBytes: 0,
        floor: () => 0,
        hasModelOf: () => true,
        async saveModel() {},
        clock: { now: () => 0, sleep: () => new Promise(() => {}), hold: (work) => work },
        ...changes,
      }),
    /** Starts a process that finds the checkpoint of `modelStep`, and has reserved the steps up to `floor`. */
    restart: (modelStep: number, floor: number, changes: Partial<EarlierRoundOptions> = {}) =>
      findEarlierRound({
        ...{ ...common, mesh, withheld: withheld(), modelStep },
        reserved: { floor, changes: 0 },
        ...changes,
      }),
    chargeStep() {
      run.charged += 1
    },
    /** Whether a further process, even one from a backup, could train `round` without paying. */
    async isPrepaid(round: number) {
      const mark = withheld()
      await mark.reclaim(round)
      return mark.takePrepaid(1)
    },
  }
}

/** Stores a rule's state that has seen `rounds` rounds. */
export const writeRuleRounds = (data: string, rounds: number) =>
  writeRuleState(data, new Map([['rounds', Float32Array.of(rounds)]]), { run: 'run', rule: 'history' })

export async function readRuleRounds(data: string): Promise<number | undefined> {
  const state = await readRuleState(data, { runs: ['run'], rule: 'history' })
  return (state.get('rounds') as Float32Array)[0]
}

/** Returns access to local tensors that count their trainings. Such tensors must name the directory's swarm. */
export async function openLocalTensors(data: string) {
  const founder = await newIdentity()
  const document = await signDocument(founder, formatSwarmDescription(initSwarm({ n: 1, f: 0 }).settings))
  const swarm = swarmIdOf(document)
  const { signature, roster } = await signRoster(
    founder,
    rosterOf(swarm, [{ peer: founder.peer, role: 'peer' }]),
  )
  const signed = { signature, roster: { ...roster, members: [...roster.members] } }
  await writeMembership(data, { document, signed, addresses: {}, hasBegun: true })
  const path = join(data, 'medoid-local.safetensors')
  return {
    write(trainings: number) {
      const header = Buffer.from(`{"__metadata__": {"swarm": "${swarm}", "trainings": "${trainings}"}}`)
      return writeFileAtomic(path, [new Uint8Array(BigUint64Array.of(BigInt(header.length)).buffer), header])
    },
    read: async () => Number((await readFile(path, 'utf8')).match(/"trainings": "(\d+)"/)?.[1]),
  }
}
