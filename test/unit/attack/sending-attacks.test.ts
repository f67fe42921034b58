/** What three honest members receive from an attacker, in the simulator. */
import assert from 'node:assert/strict'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { uniform } from '../../../src/lab/simulator/links.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { exchange } from '../../../src/messaging/exchange.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { type Seeded, seeded } from '../lab/simulator/seeded.ts'
import { plainAverage } from './helpers.ts'

const n = 4
const steps = 8
const deadlineMs = 1000
const codec = f32(1)
const never = new AbortController().signal

interface Outcome {
  /** For each step, what the honest members 0 to 2 received from the attacker; undefined for nothing. */
  readonly received: readonly (readonly (number | undefined)[])[]
  readonly faults: ReadonlySet<string>
  readonly trace: readonly string[]
  /** Duration of each step in virtual time. */
  readonly ms: readonly number[]
}

/** At each step the member at position i sends 10 step + i in a synchronous exchange. `attackers` attack together. */
async function runAttack(
  { seed, watch }: Pick<Seeded, 'seed' | 'watch'>,
  attack: string,
  attackers: readonly number[] = [3],
): Promise<Outcome> {
  const describe = () => () => ({ maxBytes: 4, codec, audience: 'all' }) as const
  const trace: string[] = []
  const onTrace = (line: string) => trace.push(line)
  const world = watch(simulate({ n, seed, describe, latency: uniform(1, 10), onTrace }))
  const { clock, meshes, blames } = world
  const colluders = new Set(attackers.map((i) => meshes[i]?.self ?? ''))
  const conspiracy = { colluders, rushMs: 100, aggregateOf: () => plainAverage }
  const attacker = meshes[3]?.self
  const received = Array.from({ length: steps }, (): (number | undefined)[] => [])
  const ended: number[] = []
  const take = async (mesh: Mesh, position: number) => {
    const attendance = new Attendance(1000)
    const seen = attackers.includes(position) ? parseAttack(attack).wrapMesh(mesh, conspiracy) : mesh
    for (let step = 1; step <= steps; step++) {
      seen.advance(step)
      const tag = { step, phase: 'gradient', kind: 'value', round: 0 }
      const wait = { policy: 'synchronous', deadlineMs, attendance } as const
      const mine = Float32Array.of(10 * step + position)
      const gathered = await exchange(seen, tag, mine, { codec, wait, quorum: n - 1, signal: never })
      const row = received[step - 1]
      if (position < 3 && row !== undefined)
        row[position] = gathered.received.find(({ peer }) => peer === attacker)?.value[0]
      if (position === 0) ended.push(clock.now())
    }
  }
  await clock.until(Promise.all(meshes.map(take)))
  const faults = new Set(blames.map(({ peer, kind }) => `${kind} by ${peer}`))
  const ms = ended.map((at, i) => at - (ended[i - 1] ?? 0))
  return { received, faults, trace, ms }
}

const truth = (step: number) => 10 * step + 3
const all = (value: number | undefined) => [value, value, value]
const eachStep = (value: (step: number) => number | undefined) =>
  Array.from({ length: steps }, (_, i) => all(value(i + 1)))

seeded(
  'an attacker that forges sends all members the same vector, computed from the honest ones',
  async (seeded) => {
    const { received, faults } = await runAttack(seeded, 'sign-flip')
    assert.deepEqual(
      received,
      eachStep((step) => -(10 * step + 1)),
    )
    assert.equal(faults.size, 0)
  },
)

seeded('an attack that starts at step 4 sends honest vectors before', async (seeded) => {
  const { received } = await runAttack(seeded, 'zero:from=4')
  assert.deepEqual(
    received,
    eachStep((step) => (step < 4 ? truth(step) : 0)),
  )
})

seeded('two attackers that attack every second step take turns', async (seeded) => {
  const turnsOfLast = eachStep((step) => ((step + 1) % 2 === 0 ? 0 : truth(step)))
  const { received } = await runAttack(seeded, 'zero:every=2', [2, 3])
  assert.deepEqual(
    received.map(([first, second]) => [first, second]),
    turnsOfLast.map(([first, second]) => [first, second]),
  )
  // A single attacker has rank 0, so it attacks in the other steps.
  const { received: alone } = await runAttack(seeded, 'zero:every=2')
  assert.deepEqual(
    alone,
    eachStep((step) => (step % 2 === 0 ? 0 : truth(step))),
  )
})

seeded('nobody receives anything from a silent attacker', async (seeded) => {
  const { received } = await runAttack(seeded, 'silent')
  assert.deepEqual(
    received,
    eachStep(() => undefined),
  )
})

seeded(
  'a message that an attacker sends to one member only reaches all others through relays',
  async (seeded) => {
    const { received, ms } = await runAttack(seeded, 'withhold:hearers=1')
    assert.deepEqual(received, eachStep(truth))
    assert.ok(
      ms.every((took) => took < 40),
      `${ms}`,
    )
  },
)

seeded(
  'an attacker that delays its vectors slows every step; beyond the deadline nobody receives them',
  async (seeded) => {
    const slow = await runAttack(seeded, 'delay:ms=500')
    assert.deepEqual(slow.received, eachStep(truth))
    assert.ok(
      slow.ms.every((took) => took > 480 && took < deadlineMs),
      `${slow.ms}`,
    )
    const late = await runAttack(seeded, 'delay:ms=3000')
    assert.deepEqual(
      late.received,
      eachStep(() => undefined),
    )
  },
)

seeded('a replaying attacker sends its vector of three steps ago', async (seeded) => {
  const { received, faults } = await runAttack(seeded, 'replay:age=3')
  assert.deepEqual(
    received,
    eachStep((step) => truth(step > 3 ? step - 3 : step)),
  )
  assert.equal(faults.size, 0, 'nobody can tell it from a vector of now')
})

seeded(
  'a second message under an old tag is dropped, and the current vector still arrives',
  async (seeded) => {
    const { received, trace, faults } = await runAttack(seeded, 'stale:age=5')
    assert.deepEqual(received, eachStep(truth))
    assert.equal(faults.size, 0)
    const plain = await runAttack(seeded, 'label-flip')
    // In steps 6, 7 and 8 the attacker repeats those of steps 1, 2 and 3 to three members each.
    assert.equal(trace.length - plain.trace.length, 3 * 3)
  },
)

seeded('a flood of messages causes deliveries but does not change what members receive', async (seeded) => {
  const [flood, plain] = [await runAttack(seeded, 'flood:count=20'), await runAttack(seeded, 'label-flip')]
  assert.deepEqual(flood.received, plain.received)
  // Messages that are still on their way when the honest members finish do not count.
  assert.ok(flood.trace.length >= plain.trace.length + 20 * 3 * (steps - 1))
})

seeded('a flood beyond the limit of pending messages is a fault of the attacker only', async (seeded) => {
  const { faults } = await runAttack(seeded, 'flood:count=300')
  assert.deepEqual([...faults], ['MESH_TOO_MANY_PENDING by p003'])
})

seeded('equivocation sends members different vectors, and is detected', async (seeded) => {
  const { received, faults } = await runAttack(seeded, 'equivocate:scale=2')
  for (const [i, row] of received.entries())
    for (const value of row) assert.equal(Math.abs(value ?? 0), 2 * truth(i + 1))
  assert.deepEqual([...faults], ['MESH_EQUIVOCATION by p003'])
})

seeded(
  'dissensus sends each member another vector, pushed away from the others, and is detected',
  async (seeded) => {
    const { received, faults } = await runAttack(seeded, 'dissensus:epsilon=1')
    // The member at 10 is pulled by 1 + 2, those at 11 and 12 by 0 and -3. A relay may deliver another member's
    // vector first.
    const lies = [10 - 3, 11 - 0, 12 + 3]
    assert.ok(
      received[0]?.every((value) => lies.includes(value ?? Number.NaN)),
      `${received[0]}`,
    )
    assert.deepEqual([...faults], ['MESH_EQUIVOCATION by p003'])
  },
)

seeded('payloads of the wrong length and NaN are rejected as faults', async (seeded) => {
  assert.deepEqual([...(await runAttack(seeded, 'garbage:length=3')).faults], ['CODEC_WRONG_LENGTH by p003'])
  assert.deepEqual([...(await runAttack(seeded, 'nan')).faults], ['CODEC_NOT_FINITE by p003'])
})
