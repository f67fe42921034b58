/** Attackers that return again and again, to multiply the traffic of the honest members. */

import { setTimeout } from 'node:timers/promises'
import type { PeerId, Step } from '../../../src/messaging/mesh.ts'
import { sendFrame } from '../../../src/peer/base/stream-io.ts'
import { MemberStreams } from '../../../src/peer/host/member-streams.ts'
import { Greeter } from '../../../src/peer/messages/greeter.ts'
import type { Machine } from '../../virtual/machine.ts'
import { currentProcess } from '../../virtual/process.ts'
import type { VirtualSwarm } from '../../virtual/swarm.ts'
import { type Consortium, checkpointName, minute, sitesWith } from './consortium.ts'
import { flood } from './flood.ts'
import type { RunLog } from './run-log.ts'

/** All rounds but the first and the last. */
export const falseReturnRounds = ({ rounds }: Consortium): Step[] =>
  Array.from({ length: rounds - 2 }, (_, i) => i + 2)

/** Call this before the daemons start. */
export function playFalseReturns(swarm: VirtualSwarm, log: RunLog): Disposable | undefined {
  const [site] = sitesWith(log.consortium, 'attacker')
  if (site === undefined) return undefined
  if (log.consortium.attackers === 'restarter') void restartOften(swarm.at(site), log)
  if (log.consortium.attackers === 'flooder') return flood(swarm, swarm.at(site), log)
  return log.consortium.attackers === 'pretender' ? pretend(swarm.at(site), log) : undefined
}

/** Uses the daemon's own way back, whatever messages that has. */
async function restartOften(machine: Machine, log: RunLog): Promise<void> {
  for (const round of falseReturnRounds(log.consortium)) {
    await log.untilRound(round)
    machine.kill()
    machine.disk.restore([...machine.disk.backUp()].filter(([name]) => name !== checkpointName))
    machine.start()
  }
}

/** Takes part as usual. In every round, it also greets like a new process, and asks everybody for the state. */
function pretend(machine: Machine, log: RunLog): Disposable {
  const { open } = MemberStreams.prototype
  const { greetAll } = Greeter.prototype
  const isAttacker = () => currentProcess()?.host === machine
  let greeter: Greeter | undefined
  let hasBegun = false
  const attack = async (streams: MemberStreams) => {
    for (const round of falseReturnRounds(log.consortium)) {
      await log.untilRound(round)
      await setTimeout(log.timetable.slowestMs * Math.random())
      greeter?.greetAll(round + (round % 2), { again: true })
      // A member may refuse by resetting the stream.
      for (const site of log.trainers) downloadState(streams, `${log.peers[site]}`).catch(() => {})
    }
  }
  Greeter.prototype.greetAll = function (...hello) {
    if (isAttacker()) greeter = this
    greetAll.apply(this, hello)
  }
  MemberStreams.prototype.open = function (...request) {
    if (isAttacker() && !hasBegun) void attack(this)
    hasBegun ||= isAttacker()
    return open.apply(this, request)
  }
  return {
    [Symbol.dispose]() {
      MemberStreams.prototype.open = open
      Greeter.prototype.greetAll = greetAll
    },
  }
}

async function downloadState(streams: MemberStreams, peer: PeerId): Promise<void> {
  const stream = await streams.open(peer, 'file', minute)
  if (stream === undefined) return
  sendFrame(stream, Buffer.from(JSON.stringify({ name: 'latest-model', offset: 0 })))
  for await (const _ of stream);
  await stream.close()
}
