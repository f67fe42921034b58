/** Plays rounds without commitments on the simulator's mesh, with attackers that choose when their messages arrive. */

import { uniform } from '../../../src/lab/simulator/links.ts'
import { bytes } from '../../../src/messaging/codec.ts'
import { Patience } from '../../../src/messaging/deadlines/patience.ts'
import { collect, type SynchronousPolicy, synchronousWait } from '../../../src/messaging/exchange.ts'
import type { Mesh, Tag } from '../../../src/messaging/mesh.ts'
import { swarm } from '../lab/simulator/small-swarm.ts'

export const never = Number.POSITIVE_INFINITY
export const tagOf = (step: number, kind: string): Tag => ({ step, phase: 'gradient', kind, round: 0 })

export interface Rounds {
  readonly rounds: number
  readonly deadlineMs?: number | 'auto'
  readonly waitForSlow?: boolean
  readonly computeMs: (member: number, round: number) => number
  /** How long the update of a member takes to arrive. */
  readonly transferMs?: (member: number, round: number) => number
  /** Makes member 3 an attacker, whose update follows that of member 0 after this time. */
  readonly lagMs?: (round: number) => number
  /** The sizes that the members claim. All of them always claim to be working. */
  readonly sizes?: readonly number[]
}

/** Plays rounds with n = 4 and f = 1, and returns what member 0 saw. */
export async function play(options: Rounds) {
  const { rounds, deadlineMs = 'auto', computeMs, transferMs, lagMs, sizes } = options
  const { clock, meshes } = swarm({ n: 4, seed: 1, latency: uniform(1, 5) })
  const members = meshes.map(({ self }) => self)
  const { signal } = new AbortController()
  const seen = { missing: [] as number[], hasStalled: false, ms: 0, named: [] as number[] }
  const publishAfter = (ms: number, mesh: Mesh, tag: Tag) => {
    mesh.advance(tag.step)
    if (ms !== never) clock.after(ms, () => void mesh.publish(tag, Uint8Array.of(1)).catch(() => {}))
  }
  const patienceOf = (mesh: Mesh) => {
    const claimOf = (peer: string) => ({
      size: sizes?.[members.indexOf(peer)] ?? 0,
      isWorking: true,
      voteMs: null,
    })
    const ask = (peer: string) => void clock.after(5, () => patience.hear(peer, claimOf(peer)))
    const patience: Patience = new Patience({
      ...{ self: mesh.self, clock: mesh.clock, ask },
      roster: () => ({ members, f: 1 }),
      ownClaim: () => claimOf(mesh.self),
      onSlowMember: ({ peer }) => mesh === meshes[0] && seen.named.push(members.indexOf(peer)),
    })
    members.forEach(ask)
    return patience
  }
  const run = async (mesh: Mesh, member: number): Promise<SynchronousPolicy> => {
    const usual = synchronousWait(
      { deadlineMs, missLimit: 2, waitForSlow: options.waitForSlow },
      { f: 1, canAdapt: true },
    )
    const wait = sizes || options.waitForSlow ? { ...usual, patience: patienceOf(mesh) } : usual
    const onWaiting = (_: unknown, stalled: boolean) => {
      seen.hasStalled ||= stalled
    }
    const shared = { from: members, codec: bytes, wait, quorum: 3, onWaiting, signal }
    for (let round = 1; round <= rounds; round++) {
      const tag = tagOf(round, 'update')
      mesh.advance(round)
      await mesh.clock.sleep(computeMs(member, round))
      publishAfter(transferMs?.(member, round) ?? 0, mesh, tag)
      if (member === 0 && lagMs) publishAfter(lagMs(round), meshes[3] as Mesh, tag)
      const { missing } = await collect(mesh, tag, shared)
      if (member !== 0) continue
      seen.missing.push(...missing.map((peer) => members.indexOf(peer)))
      seen.ms = mesh.clock.now()
    }
    return wait
  }
  // Nobody catches up here, so a member that is left behind may never finish.
  const runs = meshes.slice(0, lagMs ? 3 : 4).map(run)
  const wait = await clock.until(Promise.race([runs[0], Promise.all(runs).then(([first]) => first)]))
  const debts = members.map((peer) => wait?.attendance.debtOf(peer))
  return { ...seen, debts, stallMs: wait?.adaptive?.stallMs ?? 0 }
}
