/**
 * The attack of src/agreement/PROOFS.md 6. In every round an attacker sends to the same honest member only. That member has all n
 * values and ends its exchange early. The others wait for the attacker until the deadline, and are then too late for the
 * next deadline of the first.
 */

import { uniform } from '../../../src/lab/simulator/links.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { exchange, type WaitPolicy } from '../../../src/messaging/exchange.ts'
import type { Mesh, Tag } from '../../../src/messaging/mesh.ts'
import { unwatched } from '../lab/simulator/seeded.ts'

export interface SelectiveSilence {
  /** Whether members relay messages. */
  readonly relay: boolean
  readonly deadlineMs: number
  readonly rounds: number
  readonly seed: number
}

const codec = f32(1)
const never = new AbortController().signal
const value = (step: number): Tag => ({ step, phase: 'gradient', kind: 'value', round: 0 })

/**
 * The number of honest values that honest members missed in all rounds, with three honest members and one attacker, 1 to 10
 * ms apart.
 */
export async function selectiveSilence(
  { relay, deadlineMs, rounds, seed }: SelectiveSilence,
  watch = unwatched,
) {
  const description = { maxBytes: 64, codec, audience: relay ? 'all' : 'recipients' } as const
  const latency = uniform(1, 10)
  const { clock, meshes } = watch(simulate({ n: 4, seed, describe: () => () => description, latency }))
  const honest = meshes.slice(0, 3)
  const attacker = meshes[3] as Mesh
  let missed = 0
  const run = honest.map(async (mesh) => {
    // The members must never stop waiting for the attacker, because the attack is on the deadline.
    const wait: WaitPolicy = { policy: 'synchronous', deadlineMs, attendance: new Attendance(1e9) }
    for (let step = 1; step <= rounds; step++) {
      mesh.advance(step)
      const options = { codec, wait, quorum: 3, signal: never }
      const sent = Float32Array.of(step)
      const { received } = await exchange(relay ? mesh : toEach(mesh), value(step), sent, options)
      missed += honest.filter(({ self }) => !received.some(({ peer }) => peer === self)).length
    }
  })
  const lie = async () => {
    const victim = honest[0] as Mesh
    for (let step = 1; step <= rounds; step++) {
      attacker.advance(step)
      await attacker.publish(value(step), codec.encode(Float32Array.of(9)), { to: [victim.self] })
      for await (const { from } of attacker.listen(value(step), { signal: never }))
        if (from === victim.self) break
    }
  }
  await clock.until(Promise.all([...run, lie()]))
  return { missed, perRound: missed / rounds }
}

/** Publishes under a tag for some recipients, which nobody relays. */
function toEach(mesh: Mesh): Mesh {
  const everyone = mesh.members.map(({ peer }) => peer)
  return new Proxy(mesh, {
    get: (target, key) => {
      if (key === 'publish')
        return (tag: Tag, payload: Uint8Array) => target.publish(tag, payload, { to: everyone })
      const member: unknown = Reflect.get(target, key)
      return typeof member === 'function' ? member.bind(target) : member
    },
  })
}
