/** Plays a consortium with whole daemons in virtual time (test/virtual). */

import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { StatusTracker } from '../../../src/daemon/status/status-tracker.ts'
import { Libp2pMesh } from '../../../src/peer/libp2p-mesh.ts'
import { Fetcher } from '../../../src/peer/pull/fetcher.ts'
import type { Machine } from '../../virtual/machine.ts'
import { currentProcess } from '../../virtual/process.ts'
import { simulateDaemons, type VirtualSwarm } from '../../virtual/swarm.ts'
import type { SystemOptions } from '../../virtual/system.ts'
import { failIfStuck, playAccidents, type TakeAway } from './accidents.ts'
import { readRecords } from './attendance.ts'
import { claimFor } from './claims.ts'
import { type Sender, senderFor } from './coalition.ts'
import {
  type Accident,
  bytesPerMsOf,
  type Consortium,
  checkpointName,
  minute,
  scriptSwarm,
  sitesWith,
} from './consortium.ts'
import { playFalseReturns } from './false-returns.ts'
import { type StoredFloor, watchFloors } from './floors.ts'
import { RunLog } from './run-log.ts'
import { Scripts } from './scripts.ts'
import { Timetable } from './timetable.ts'
import { stateCopiesOf, Traffic } from './traffic.ts'

export interface PlayOptions extends SystemOptions {
  /** Whether periodic timers slow down while nothing happens (test/virtual/idle-time.ts). @default true */
  readonly cheapIdling?: boolean
}

export interface PlayedRun {
  readonly log: RunLog
  readonly swarm: VirtualSwarm
  readonly scripts: Scripts
  readonly traffic: Traffic
  readonly floors: readonly StoredFloor[]
  /** The machines that have restarted with a damaged checkpoint. */
  readonly damaged: Machine[]
}

/** A daemon's training time includes saving, and it states that time rounded up to two digits. */
const overstatement = 1.1

/** Rejects if the run gets stuck, or an honest member fails, equivocates or is blamed. */
export async function playOnDaemons(consortium: Consortium, options: PlayOptions = {}) {
  const played = Promise.withResolvers<PlayedRun>()
  const scenario = async (swarm: VirtualSwarm) => {
    swarm.idleTime.isCheap = options.cheapIdling ?? true
    swarm.network.bytesPerMs = bytesPerMsOf(consortium)
    swarm.network.limitsDownloads = consortium.isLarge ?? false
    played.resolve(await play(swarm, consortium))
  }
  await simulateDaemons(consortium.seed, scenario, options)
  return played.promise
}

async function play(swarm: VirtualSwarm, consortium: Consortium): Promise<PlayedRun> {
  for (const _ of consortium.sites) await swarm.add()
  const peers = swarm.machines.map(({ id }) => id)
  const resolved = scriptSwarm(consortium, peers)
  const clock = { now: () => swarm.clock.now(), sleep: (ms: number) => setTimeout(ms) }
  const log = new RunLog(consortium, new Timetable(consortium, resolved, overstatement), peers, clock)
  const run = {
    log,
    swarm,
    scripts: new Scripts(log),
    traffic: new Traffic(swarm, log),
    floors: watchFloors(swarm, log, resolved),
    damaged: [],
  }
  using _observer = observeDaemons(run)
  using _attacker = playFalseReturns(swarm, log)
  const accidents = playAccidents(log, accidentsOn(run))
  const late = consortium.accidents.flatMap(({ kind, sites }) => (kind === 'lateStart' ? sites : []))
  for (const [site, machine] of swarm.machines.entries()) {
    machine.isHostile = consortium.sites[site]?.role === 'attacker'
    machine.optionsFor = () => ({
      learner: run.scripts.start(site),
      stream: consortium.sites[site]?.streams,
      outsideProof: false,
    })
    if (late.includes(site)) continue
    machine.start(site === 0 ? { kind: 'found', swarm: resolved } : swarm.at(0).invitation)
    await setTimeout(100)
  }
  await Promise.race([
    finish(swarm, log),
    accidents.then(() => new Promise(() => {})),
    failIfStuck(log),
    run.traffic.failIfEndless(),
  ])
  return run
}

/** Passes all messages of rounds through `senderFor`, and all reports to the log. */
function observeDaemons({ swarm, log, traffic }: PlayedRun): Disposable {
  const { publish, offer, ask } = Libp2pMesh.prototype
  const { recordStep } = StatusTracker.prototype
  const { fetchAnnounced } = Fetcher.prototype
  const currentSite = () => swarm.machines.indexOf(currentProcess()?.host as Machine)
  const senders = new Map<Libp2pMesh, Sender>()
  const senderOf = (mesh: Libp2pMesh) => {
    const sender =
      senders.get(mesh) ??
      senderFor(log, log.peers.indexOf(mesh.self), { publish: publish.bind(mesh), offer: offer.bind(mesh) })
    senders.set(mesh, sender)
    return sender
  }
  Libp2pMesh.prototype.publish = function (...message) {
    return senderOf(this).publish(...message)
  }
  Libp2pMesh.prototype.offer = function (...message) {
    senderOf(this).offer(...message)
  }
  Libp2pMesh.prototype.ask = async function (peer, tag, options) {
    const [site, origin] = [log.peers.indexOf(this.self), log.peers.indexOf(tag.origin ?? peer)]
    const answer = await ask.call(this, peer, tag, options)
    if (tag.kind === 'position') traffic.positions.push({ site, origin, round: tag.step })
    return answer
  }
  Fetcher.prototype.fetchAnnounced = async function (envelope, relay) {
    const payload = await fetchAnnounced.call(this, envelope, relay)
    const { from, tag } = envelope
    if (tag.kind === 'update') traffic.noteDelivery(currentSite(), log.peers.indexOf(from), tag.step)
    return payload
  }
  StatusTracker.prototype.recordStep = function (report, ...rest) {
    log.addReport(currentSite(), report)
    recordStep.call(this, report, ...rest)
  }
  return {
    [Symbol.dispose]() {
      Object.assign(Libp2pMesh.prototype, { publish, offer, ask })
      Object.assign(Fetcher.prototype, { fetchAnnounced })
      Object.assign(StatusTracker.prototype, { recordStep })
    },
  }
}

function accidentsOn(run: PlayedRun): TakeAway {
  const { swarm } = run
  return ({ kind, sites, damage, dropsAt, isTotal }) => {
    const machines = sites.map((site) => swarm.at(site))
    const sides = isTotal ? machines.map((machine) => [machine]) : [machines]
    const heals = kind === 'outage' ? sides.map((side) => swarm.partition(side)) : []
    for (const machine of machines) {
      if (kind === 'death') machine.cutPower()
      if (kind === 'restart') machine.kill()
      if (kind === 'freeze') machine.life.process.sleep()
    }
    if (damage && machines[0]) damageCheckpoint(run, machines[0], damage)
    swarm.idleTime.stayAwake(minute)
    return async () => {
      for (const heal of heals) heal()
      for (const machine of machines) {
        if (dropsAt !== undefined) void breakTransfer(run, machine, dropsAt)
        if (kind === 'freeze') machine.life.process.wake()
        if (kind === 'restart') machine.start()
        if (kind === 'lateStart') machine.start(swarm.at(0).invitation)
      }
      await reconnect(swarm)
    }
  }
}

function damageCheckpoint({ swarm, damaged }: PlayedRun, machine: Machine, damage: Accident['damage']): void {
  const files = machine.disk.backUp()
  const sound = files.get(checkpointName)
  if (sound === undefined) return
  const at = swarm.random.below(sound.length)
  const content = damage === 'cut' ? sound.subarray(0, at) : sound.with(at, Number(sound[at]) ^ 0x10)
  machine.disk.restore(files.set(checkpointName, Buffer.from(content)))
  damaged.push(machine)
}

/** A site that needs no state receives as many bytes in updates, but later. Its connections then stay. */
async function breakTransfer(
  { swarm, log, traffic }: PlayedRun,
  machine: Machine,
  share: number,
): Promise<void> {
  const site = swarm.machines.indexOf(machine)
  const next = Math.max(...log.beginnings.keys()) + 1
  await traffic.untilReceived(site, share * stateCopiesOf(log.consortium))
  if ([...log.beginnings.keys()].some((round) => round >= next && log.hasTrained(site, round))) return
  swarm.note(`the connections of ${machine.name} break`)
  swarm.network.resetConnections(machine)
}

const maxReconnectMs = 3 * minute

/** Links have healed when the honest daemons have connected again. */
async function reconnect({ honest, network, idleTime, clock }: VirtualSwarm): Promise<void> {
  const isRunning = ({ lives }: Machine) => lives.at(-1)?.isActive
  const isConnected = (machine: Machine) => {
    const connected = machine.status?.members.flatMap(({ peer, connected }) => (connected ? peer : [])) ?? []
    return honest.every((other) => other === machine || !isRunning(other) || connected.includes(other.id))
  }
  let sinceMs = clock.now()
  do {
    assert.ok(clock.now() - sinceMs < maxReconnectMs, 'reconnection: the honest daemons stay apart')
    // The end of another outage has its own wait.
    if (network.partitions.size > 0) sinceMs = clock.now()
    else idleTime.stayAwake()
    await setTimeout(250)
  } while (!honest.filter(isRunning).every(isConnected))
}

/** All honest daemons must finish. A site may miss the end only if no claim covers the last round. */
async function finish(swarm: VirtualSwarm, log: RunLog): Promise<void> {
  const { consortium } = log
  const mayMissEnd = (site: number) =>
    consortium.accidents.some(({ sites }) => sites.includes(site)) && !claimFor(log, consortium.rounds)
  const outcomeOf = (site: number) => swarm.at(site).lives.at(-1)?.outcome
  const honest = sitesWith(consortium, 'trainer', 'evaluator')
  for (;;) {
    await setTimeout(10_000)
    for (const site of honest)
      if (![undefined, 'killed', 'done'].includes(outcomeOf(site)))
        assert.fail(`failure: m${site} has ended with ${outcomeOf(site)}`)
    const unfinished = honest.filter((site) => outcomeOf(site) !== 'done')
    if (unfinished.length < honest.length && unfinished.every(mayMissEnd)) return readRecords(log, swarm)
  }
}
