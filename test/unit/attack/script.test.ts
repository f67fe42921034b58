/** What an adversary's script can do and what it cannot, in a simulated swarm with three honest members. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type Attacker,
  type OverheardMessage,
  overhearAll,
  runScript,
  type Script,
} from '../../../src/attack/script.ts'
import { wiretap } from '../../../src/lab/simulator/wiretap.ts'
import { type ReportedFault, type SimWorld, simulate } from '../../../src/lab/simulator/world.ts'
import { f32 } from '../../../src/messaging/codec.ts'
import { Attendance } from '../../../src/messaging/deadlines/attendance.ts'
import { exchange } from '../../../src/messaging/exchange.ts'
import type { Mesh, PeerId, Tag } from '../../../src/messaging/mesh.ts'
import { type Seeded, seeded, seedsUpTo } from '../lab/simulator/seeded.ts'
import { note, swarm } from '../lab/simulator/small-swarm.ts'

const honest: readonly PeerId[] = ['p000', 'p001', 'p002']
const steps = 6

/** Each seed has other latencies, so messages and their relayed copies arrive in another order. */
function overSeeds(title: string, body: (seeded: Seeded) => Promise<void>): void {
  seeded(title, body, { seeds: seedsUpTo(8) })
}

interface Outcome {
  /** Everything that honest members received: `recipient sender step text`. */
  readonly received: ReadonlySet<string>
  readonly at: ReadonlyMap<string, number>
  readonly blames: readonly ReportedFault[]
}

/** Publishes `<name> <step>` at each step, and continues after 100 ms. */
async function talk(mesh: Mesh, signal: AbortSignal): Promise<void> {
  for (let step = 1; step <= steps; step++) {
    mesh.advance(step)
    await mesh.publish(note(step), text(`${mesh.self} ${step}`))
    await mesh.clock.sleep(100, { signal })
  }
}

/** Runs the protocol on three honest members and on `attackers` attackers, which `script` controls. */
async function played(
  script: Script,
  { seed = 1, attackers = 1 } = {},
  watch = (world: SimWorld) => world,
): Promise<Outcome> {
  const world = watch(swarm({ n: 3 + attackers, seed, forwards: (i) => i < 3 }))
  const { meshes, network, clock, blames } = world
  const over = new AbortController()
  const { signal } = over
  const [first, ...rest] = meshes.slice(3)
  assert.ok(first !== undefined)
  const raw = [first, ...rest] as const
  const colluders = new Set(raw.map(({ self }) => self))
  const acted = runScript(script, raw, {
    colluders,
    signal,
    overhear: (pattern) => wiretap(network, pattern, { signal }),
    setPresent: (attacker, isPresent) => {
      for (const peer of honest)
        isPresent ? network.connect(attacker, peer) : network.disconnect(attacker, peer)
    },
  })
  const received = new Set<string>()
  const at = new Map<string, number>()
  const ears = meshes.slice(0, 3).map(async (mesh) => {
    for await (const { from, tag, payload } of mesh.listen({}, { signal })) {
      const what = `${mesh.self} ${from} ${tag.step} ${new TextDecoder().decode(payload)}`
      received.add(what)
      at.set(what, clock.now())
    }
  })
  const talks = [...meshes.slice(0, 3), ...acted.meshes].map((mesh) => talk(mesh, signal))
  const failing = acted.done.then(() => new Promise<never>(() => {}))
  await clock.until(Promise.race([Promise.all(talks).then(() => clock.forMember(0).sleep(1000)), failing]))
  over.abort()
  await Promise.all(ears)
  return { received, at, blames }
}

const text = (words: string) => new TextEncoder().encode(words)
const honestly: Script = async ({ intents }) => {
  for await (const { follow } of intents()) await follow()
}
/** A script that handles each message of the protocol with `lie`. */
const lying =
  (lie: (attacker: Attacker, tag: Tag, payload: Uint8Array) => Promise<void>): Script =>
  async ({ intents }) => {
    for await (const { attacker, tag, payload } of intents()) await lie(attacker, tag, payload)
  }

overSeeds(
  'the messages of a script that follows the protocol arrive like all others',
  async ({ seed, watch }) => {
    const { received, blames } = await played(honestly, { seed }, watch)
    for (const to of honest)
      for (let step = 1; step <= steps; step++)
        for (const from of [...honest, 'p003'])
          assert.ok(received.has(`${to} ${from} ${step} ${from} ${step}`))
    assert.equal(received.size, 3 * 4 * steps)
    assert.deepEqual(blames, [])
  },
)

overSeeds('can: see the messages of all honest members as soon as they are sent', async ({ seed, watch }) => {
  let seen: readonly OverheardMessage[] = []
  let atMs = Number.NaN
  await played(
    async (world) => {
      seen = await overhearAll(world, note(1), 1000)
      atMs = world.clock.now()
    },
    { seed },
    watch,
  )
  assert.deepEqual(
    seen.map(({ from }) => from),
    honest,
  )
  assert.equal(atMs, 0)
})

overSeeds('can: coordinate several attackers', async ({ seed, watch }) => {
  const { received } = await played(
    async ({ attackers, honest: victims }) => {
      for (const [i, attacker] of attackers.entries())
        await attacker.publish(note(1), text(`${i} of ${attackers.length}`), { to: victims })
    },
    { seed, attackers: 2 },
    watch,
  )
  assert.ok(received.has('p000 p003 1 0 of 2') && received.has('p000 p004 1 1 of 2'))
})

overSeeds('can: send each member another message', async ({ seed, watch }) => {
  const { received, blames } = await played(
    lying(async (attacker, tag) => {
      for (const peer of honest) await attacker.publish(tag, text(`to ${peer}`), { to: [peer] })
    }),
    { seed },
    watch,
  )
  // A relayed copy may arrive before the attacker's own message. The member then keeps the copy.
  const textsAt = (step: number) =>
    new Set([...received].filter((what) => what.includes(`p003 ${step} `)).map((what) => what.slice(-4)))
  const most = Math.max(...Array.from({ length: steps }, (_, i) => textsAt(i + 1).size))
  assert.ok(most > 1, `at every step all hear ${[...textsAt(1)]}`)
  assert.ok(blames.some(({ kind, peer }) => kind === 'MESH_EQUIVOCATION' && peer === 'p003'))
})

overSeeds(
  'can: send a message to one member only; the others receive it from relays',
  async ({ seed, watch }) => {
    const { received, at } = await played(
      lying((attacker, tag, payload) => attacker.publish(tag, payload, { to: ['p000'] })),
      { seed },
      watch,
    )
    const [first, second] = ['p000 p003 1 p003 1', 'p001 p003 1 p003 1']
    assert.ok(received.has(first) && received.has(second))
    assert.ok((at.get(first) ?? 0) < (at.get(second) ?? 0))
  },
)

overSeeds('can: delay a message', async ({ seed, watch }) => {
  const { at } = await played(
    async ({ intents, clock }) => {
      for await (const { attacker, tag, payload } of intents()) {
        await clock.sleep(400)
        await attacker.publish(tag, payload)
        return
      }
    },
    { seed },
    watch,
  )
  assert.ok((at.get('p000 p003 1 p003 1') ?? 0) > 400)
})

overSeeds("can: repeat an honest member's message as its own", async ({ seed, watch }) => {
  const { received } = await played(
    async (world) => {
      for await (const { from, tag, payload } of world.overhear(note(1)))
        if (from === 'p001') await world.attackers[0]?.publish({ ...tag, step: 2 }, payload)
    },
    { seed },
    watch,
  )
  assert.ok(received.has('p000 p003 2 p001 1'))
})

overSeeds(
  'can: send messages for old and far future steps; they are ignored and cause no faults',
  async ({ seed, watch }) => {
    const { received, blames } = await played(
      lying(async (attacker, tag) => {
        if (tag.step !== 6) return
        await attacker.publish(note(1), text('stale'))
        await attacker.publish(note(1_000_000), text('early'))
      }),
      { seed },
      watch,
    )
    assert.ok(![...received].some((what) => /stale|early/.test(what)))
    assert.equal([...received].filter((what) => !what.includes('p003')).length, 3 * 3 * steps)
    assert.deepEqual(blames, [])
  },
)

overSeeds('can: flood the others; messages beyond the limit are faults', async ({ seed, watch }) => {
  const { blames } = await played(
    async ({ attackers: [attacker] }) => {
      for (let round = 1; round <= 1100; round++) await attacker?.publish(note(1, round), text('x'))
    },
    { seed },
    watch,
  )
  assert.ok(blames.some(({ kind }) => kind === 'MESH_TOO_MANY_PENDING'))
  for (const { peer } of blames) assert.equal(peer, 'p003')
})

overSeeds('can: send more bytes than the limit, which is a fault', async ({ seed, watch }) => {
  const { blames } = await played(
    lying((attacker, tag) => attacker.publish(tag, new Uint8Array((1 << 20) + 1))),
    { seed },
    watch,
  )
  assert.ok(blames.some(({ kind, peer }) => kind === 'MESH_TOO_LARGE' && peer === 'p003'))
})

/** Returns the answers of p002, which `script` controls, to p000 and p001; undefined if none comes in half a second. */
async function answersOf(script: Script, seed: number, watch: Seeded['watch']) {
  const world = watch(swarm({ n: 3, seed }))
  const [alice, bob, attacker] = world.meshes
  assert.ok(alice && bob && attacker)
  const over = new AbortController()
  const { signal } = over
  const { meshes, done } = runScript(script, [attacker], { colluders: new Set([attacker.self]), signal })
  const kept = { ...note(1), phase: 'share' }
  meshes[0]?.offer(kept, text('the truth'))
  const ask = async (mesh: Mesh) => {
    const patience = new AbortController()
    world.clock.after(500, () => patience.abort())
    const answer = await mesh.ask(attacker.self, kept, { signal: patience.signal }).catch(() => undefined)
    return answer && new TextDecoder().decode(answer)
  }
  const answers = await world.clock.until(Promise.all([ask(alice), ask(bob)]))
  over.abort()
  await done
  return answers
}

overSeeds('can: answer each request differently, or not at all', async ({ seed, watch }) => {
  const lie: Script = async ({ intents }) => {
    for await (const { attacker, tag, means } of intents()) {
      assert.equal(means, 'offered')
      attacker.offer(tag, (asker) => (asker === 'p000' ? text('a lie') : undefined))
    }
  }
  assert.deepEqual(await answersOf(lie, seed, watch), ['a lie', undefined])
  assert.deepEqual(await answersOf(honestly, seed, watch), ['the truth', 'the truth'])
  assert.deepEqual(await answersOf(async () => {}, seed, watch), [undefined, undefined])
})

/** Payloads that do not decode to two numbers, and the resulting fault. */
const undecodable: readonly [what: string, payload: Uint8Array, kind: string][] = [
  ['nothing', new Uint8Array(), 'CODEC_WRONG_LENGTH'],
  ['a vector that is cut off', new Uint8Array(7), 'CODEC_WRONG_LENGTH'],
  ['a number that is none', new Uint8Array(Float32Array.of(1, Number.NaN).buffer), 'CODEC_NOT_FINITE'],
  ['infinity', new Uint8Array(Float32Array.of(-1 / 0, 1).buffer), 'CODEC_NOT_FINITE'],
]

for (const [what, payload, kind] of undecodable)
  overSeeds(`can: send a payload that does not decode: ${what}`, async ({ seed, watch }) => {
    const codec = f32(2)
    const world = watch(
      simulate({ n: 4, seed, describe: () => () => ({ maxBytes: 8, codec, audience: 'all' }) }),
    )
    const [attacker, ...others] = world.meshes.toReversed()
    assert.ok(attacker)
    const over = new AbortController()
    const { signal } = over
    const script = lying((attacker, tag) => attacker.publish(tag, payload))
    const { meshes, done } = runScript(script, [attacker], { colluders: new Set([attacker.self]), signal })
    const gather = async (mesh: Mesh) => {
      const wait = { policy: 'synchronous', deadlineMs: 1000, attendance: new Attendance(2) } as const
      mesh.advance(1)
      const { received } = await exchange(mesh, note(1), Float32Array.of(1, 2), {
        codec,
        wait,
        quorum: 3,
        signal,
      })
      return received.map(({ peer }) => peer)
    }
    const taken = await world.clock.until(Promise.all([...others, ...meshes].map(gather)))
    over.abort()
    await done
    for (const received of taken.slice(0, 3)) assert.deepEqual(received.toSorted(), honest)
    const blames = world.blames.map(({ by, peer, kind }) => `${by} blames ${peer}: ${kind}`)
    assert.deepEqual(
      [...new Set(blames)].sort(),
      honest.map((peer) => `${peer} blames p003: ${kind}`),
    )
  })

overSeeds(
  'can: follow the protocol until a chosen step, and let attackers take turns from then on',
  async ({ seed, watch }) => {
    const { received } = await played(
      async ({ intents, attackers }) => {
        for await (const { attacker, tag, payload } of intents()) {
          const attacks = tag.step >= 3 && (tag.step + attackers.indexOf(attacker)) % 2 === 0
          await attacker.publish(tag, attacks ? text('lie') : payload)
        }
      },
      { seed, attackers: 2 },
      watch,
    )
    const lies = [...received].filter((what) => what.startsWith('p000') && what.endsWith('lie')).sort()
    assert.deepEqual(lies, ['p000 p003 4 lie', 'p000 p003 6 lie', 'p000 p004 3 lie', 'p000 p004 5 lie'])
  },
)

overSeeds('can: leave, join late, and then receive what the others still keep', async ({ seed, watch }) => {
  const { received, at } = await played(
    async ({ intents, clock, attackers: [late] }) => {
      late?.leave()
      const joined = clock.sleep(350).then(() => late?.join())
      for await (const { attacker, tag, payload } of intents()) await attacker.publish(tag, payload)
      await joined
    },
    { seed },
    watch,
  )
  assert.ok(!received.has('p000 p003 1 p003 1') && received.has('p000 p003 5 p003 5'))
  assert.ok([...at].every(([what, ms]) => what.split(' ')[1] !== 'p003' || ms > 350))
})

/** The complete list of what a script has access to. */
test('cannot: access more than its own attackers and the names of honest members', async () => {
  let world: object = {}
  let attacker: object = {}
  await played(async (given) => {
    world = given
    attacker = given.attackers[0] ?? {}
  })
  assert.deepEqual(Object.keys(world).sort(), [
    'attackers',
    'clock',
    'honest',
    'intents',
    'overhear',
    'random',
    'signal',
  ])
  assert.deepEqual(Object.keys(attacker).sort(), ['join', 'leave', 'offer', 'publish', 'self'])
})

overSeeds('cannot: send messages in the name of others', async ({ seed, watch }) => {
  const forge = { from: 'p000', origin: 'p000' }
  const { received, blames } = await played(
    lying((attacker, tag) =>
      attacker.publish({ ...tag, ...forge }, text('in the name of p000'), { ...forge, to: honest }),
    ),
    { seed },
    watch,
  )
  const forged = [...received].filter((what) => what.endsWith('in the name of p000'))
  assert.ok(forged.length > 0)
  for (const what of forged) assert.equal(what.split(' ')[1], 'p003')
  assert.deepEqual(blames, [])
})

overSeeds(
  'cannot: change the messages that others receive by writing to its copies',
  async ({ seed, watch }) => {
    const { received } = await played(
      async ({ overhear, intents }) => {
        const deface = async (source: AsyncIterable<{ payload: Uint8Array; tag: Tag }>) => {
          for await (const { payload, tag } of source) {
            payload.fill(0)
            Object.assign(tag, { step: 1_000_000, round: 7 })
          }
        }
        await Promise.all([deface(overhear({})), deface(intents())])
      },
      { seed },
      watch,
    )
    const fromHonest = [...received].filter((what) => what.split(' ')[1] !== 'p003')
    assert.equal(fromHonest.length, 3 * 3 * steps)
    for (const what of fromHonest) assert.match(what, /^p00\d (p00\d) (\d) \1 \2$/)
  },
)

overSeeds('cannot: change a message or an answer after sending it', async ({ seed, watch }) => {
  const world = watch(swarm({ n: 3, seed, forwards: (i) => i < 2 }))
  const [alice, bob, attacker] = world.meshes
  assert.ok(alice !== undefined && bob !== undefined && attacker !== undefined)
  const { signal } = new AbortController()
  const published = text('said')
  const answer = text('answer')
  const script: Script = async ({ attackers: [one], honest }) => {
    one?.offer(note(2), () => answer)
    await one?.publish(note(1), published, { to: honest })
  }
  const stage = { colluders: new Set([attacker.self]), signal }
  const { done } = runScript(script, [attacker], stage)
  const received = bob.listen(note(1), { signal })[Symbol.asyncIterator]().next()
  const [{ value }, answered] = await world.clock.until(
    Promise.all([received, alice.ask(attacker.self, note(2), { signal }), done]),
  )
  for (const own of [published, answer]) own.fill(0)
  assert.deepEqual(value?.payload, text('said'))
  assert.deepEqual(answered, text('answer'))
})

overSeeds('cannot: stop virtual time or abort what others wait for', async ({ seed, watch }) => {
  let spent = 0
  const { received, at } = await played(
    async ({ clock, signal }) => {
      assert.equal('hold' in clock, false)
      signal.dispatchEvent(new Event('abort'))
      for (const ms of [0, -5, Number.NaN, 1e-9])
        for (let again = 0; again < 25; again++) await clock.sleep(ms)
      spent = clock.now()
      await clock.sleep(Number.POSITIVE_INFINITY)
    },
    { seed },
    watch,
  )
  assert.equal(spent, 100)
  // The event woke no sleeper: the last step still begins after five sleeps of 100 ms.
  const last = [...at].flatMap(([what, ms]) => (what.endsWith(` ${steps}`) ? [ms] : []))
  assert.ok(last.length > 0 && last.every((ms) => ms >= 500), `${last}`)
  assert.equal([...received].filter((what) => what.split(' ')[1] !== 'p003').length, 3 * 3 * steps)
})

overSeeds('cannot: see private messages between honest members', async ({ seed, watch }) => {
  const world = watch(swarm({ n: 3, seed }))
  const [alice, bob, attacker] = world.meshes
  const secret = { ...note(1), phase: 'share' }
  const over = new AbortController()
  const { signal } = over
  const received: OverheardMessage[] = []
  if (attacker === undefined || bob === undefined) return
  const script: Script = async ({ overhear }) => {
    for await (const one of overhear({})) received.push(one)
  }
  const overhear = (pattern: object) => wiretap(world.network, pattern, { signal })
  const { done } = runScript(script, [attacker], { colluders: new Set([attacker.self]), signal, overhear })
  await alice?.publish(secret, text('for bob'), { to: [bob.self] })
  await world.clock.until(world.clock.forMember(0).sleep(500))
  over.abort()
  await done
  assert.deepEqual(received, [])
})
