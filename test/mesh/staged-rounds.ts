/** Plays rounds of one or two stages on the simulator's mesh, with attackers that choose when their messages arrive. */
import { bytes } from '../../src/mesh/codec.ts'
import { collect, type SynchronousPolicy, synchronousWait } from '../../src/mesh/exchange.ts'
import type { Mesh, Tag } from '../../src/mesh/mesh.ts'
import { Patience } from '../../src/mesh/patience.ts'
import { closingKind } from '../../src/mesh/stages.ts'
import { uniform } from '../../src/sim/links.ts'
import { receive, swarm } from '../sim/small-swarm.ts'

export const never = Number.POSITIVE_INFINITY
export const tagOf = (step: number, kind: string): Tag => ({ step, phase: 'gradient', kind, round: 0 })

export interface Rounds {
  readonly rounds: number
  /** 1 sends the update without a commitment. @default 2 */
  readonly stages?: 1 | 2
  readonly deadlineMs?: number | 'auto'
  readonly waitForSlow?: boolean
  readonly computeMs: (member: number, round: number) => number
  /** How long the update of a member takes to arrive. */
  readonly transferMs?: (member: number, round: number) => number
  /** Makes member 3 an attacker, whose messages follow those of member 0 after these times. */
  readonly lagMs?: (round: number) => { readonly commit: number; readonly update: number }
  /** The sizes that the members claim. All of them always claim to be working. */
  readonly sizes?: readonly number[]
}

/** Plays rounds with n = 4 and f = 1, and returns what member 0 saw. */
export async function play(options: Rounds) {
  const { rounds, stages = 2, deadlineMs = 'auto', computeMs, transferMs, lagMs, sizes } = options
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
      const send = (kind: 'commit' | 'update', afterMs: number) => {
        publishAfter(afterMs, mesh, tagOf(round, kind))
        if (member === 0 && lagMs) publishAfter(lagMs(round)[kind], meshes[3] as Mesh, tagOf(round, kind))
      }
      mesh.advance(round)
      await mesh.clock.sleep(computeMs(member, round))
      if (stages === 2) {
        send('commit', 0)
        await collect(mesh, tagOf(round, 'commit'), { ...shared, stage: 'first' })
        await mesh.publish(tagOf(round, closingKind), Uint8Array.of(1))
        if (member === 0 && lagMs) publishAfter(0, meshes[3] as Mesh, tagOf(round, closingKind))
        await receive(mesh, tagOf(round, closingKind), 3)
      }
      send('update', transferMs?.(member, round) ?? 0)
      const { missing } = await collect(mesh, tagOf(round, 'update'), {
        ...shared,
        ...(stages === 2 && { stage: 'second' }),
      })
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
