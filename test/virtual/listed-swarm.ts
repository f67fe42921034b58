/** A virtual swarm of listed members, which may start without some of them. */
import { setTimeout } from 'node:timers/promises'
import type { SwarmOrigin } from '../../src/daemon/membership/find-swarm.ts'
import { checkRecord } from '../../src/results/record/check-record.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import type { Machine } from './machine.ts'
import { founding, type VirtualSwarm } from './swarm.ts'

/** Shorter than `limits.readyTimeoutMs`, so that a test notices any stage that waits again. */
export const waitForAbsentMs = 20_000

/** Adds n machines, and returns the origin with which the first one founds their swarm. */
export async function listMachines(
  swarm: VirtualSwarm,
  settings: SwarmInput | (() => SwarmInput) = {},
  n = 4,
): Promise<SwarmOrigin> {
  while (swarm.machines.length < n) await swarm.add()
  const peers = swarm.machines.slice(1).map(({ id }) => id)
  const { membership, ...others } = typeof settings === 'function' ? settings() : settings
  return founding({ n, ...others, membership: { policy: 'listed', peers, waitForAbsentMs, ...membership } })
}

/** Starts the first `count` machines, and returns them. */
export async function startFirst(
  swarm: VirtualSwarm,
  origin: SwarmOrigin,
  count: number,
): Promise<Machine[]> {
  const started = swarm.machines.slice(0, count)
  for (const [i, machine] of started.entries()) {
    machine.start(i === 0 ? origin : swarm.at(0).invitation)
    await setTimeout(100)
  }
  return started
}

export const recordOf = ({ disk }: Machine) =>
  checkRecord(JSON.parse(`${disk.backUp().get('record.json')}`), 'record.json')

/** The virtual time at which the first of `machines` began to train. */
export const firstTrainingMs = (machines: readonly Machine[]): number =>
  Math.min(...machines.flatMap(({ lives }) => lives.flatMap(({ gradients }) => gradients[0]?.atMs ?? [])))
