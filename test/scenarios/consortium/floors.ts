/** Watches the rounds that honest daemons reserve on their disks. A restart may skip them, so none may lie ahead. */
import assert from 'node:assert/strict'
import type { Reservation } from '../../../src/daemon/state/reservation.ts'
import { parseJson } from '../../../src/daemon/state/stored-file.ts'
import type { Step } from '../../../src/messaging/mesh.ts'
import type { ResolvedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import type { VirtualSwarm } from '../../virtual/swarm.ts'
import { sitesWith } from './consortium.ts'
import type { RunLog } from './run-log.ts'

export interface StoredFloor {
  readonly site: number
  readonly floor: Step
  /** The end of the block of the latest round that an honest site had reached by then. */
  readonly limit: Step
}

/**
 * If a site skips a round that needs it, all go on with the next one. A restarted site may have to. Any other lets a round
 * pass only if enough members work on it, but it cannot know that the script of one has crashed in that round.
 */
function mayGiveUpRound({ absences, consortium, reached }: RunLog): boolean {
  const hasCrash = consortium.accidents.some(({ kind, round }) => kind === 'crash' && round === reached)
  return absences.some(({ kind }) => kind === 'restart' || hasCrash)
}

/** Returns a list that grows whenever a site stores another floor. */
export function watchFloors(swarm: VirtualSwarm, log: RunLog, { protocol }: ResolvedSwarm): StoredFloor[] {
  assert.ok(protocol.recovery?.kind === 'catch-up')
  const { blockSteps } = protocol.recovery
  const floors: StoredFloor[] = []
  for (const site of sitesWith(log.consortium, 'trainer', 'evaluator')) {
    const { disk } = swarm.at(site)
    let seen: Buffer | undefined
    // Each write ends with a sync of the directory.
    disk.beforeOperation = (operation) => {
      const file = operation === 'sync' && disk.backUp().get('floor.json')
      if (!file || file === seen) return
      seen = file
      const { floor } = parseJson(file.toString()) as Reservation
      const reached = log.reached + Number(mayGiveUpRound(log))
      floors.push({ site, floor, limit: Math.ceil(reached / blockSteps) * blockSteps })
    }
  }
  return floors
}
