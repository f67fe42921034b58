/** The agreement on models over sockets sends only the models that differ. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { averagingAgreement } from '../../../../src/agreement/averaging-agreement.ts'
import type { Envelope } from '../../../../src/gossip/announcement.ts'
import { synchronousWait } from '../../../../src/messaging/exchange.ts'
import { EqualPayloads } from '../../../../src/peer/pull/equal-payloads.ts'
import type { Payload } from '../../../../src/peer/pull/payload.ts'
import { omitRepeatedModels } from '../../../../src/protocols/local-steps/repeated-models.ts'
import { updateTags } from '../../../../src/protocols/local-steps/updates/positions.ts'
import { updateBytes } from '../../../../src/protocols/local-steps/updates/updates.ts'
import { modelTag } from '../../../../src/protocols/tags.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { scratchFor } from '../../../harness/scratch.ts'
import { connectAll, newKeys, rosterOf, startNode, stop } from '../loopback.ts'

const d = 1_500_000
const { protocol, plan } = resolveSwarm({
  defaults: 'plain',
  n: 4,
  model: d,
  agreement: { protocol: 'local-steps:halvings=2' },
})

/** Returns the bytes that each member has received, in models. Member 0 is the last to have its model. */
async function agree(t: TestContext, values: readonly number[]): Promise<number[]> {
  t.after(() => stop(nodes))
  const [scratch, keys] = [scratchFor(t), await newKeys(4)]
  const options = { describe: protocol.describe(plan, []), hostLimits: { handshakeTimeoutMs: 60_000 } }
  const nodes = await Promise.all(
    keys.map((key, i) =>
      startNode(key, rosterOf(keys), { ...options, scratch: i % 2 ? undefined : scratch }),
    ),
  )
  await connectAll(nodes.map(({ host }) => host))
  const update = new Uint8Array(updateBytes(d, { bits: 4 }))
  for (const { mesh } of nodes) await mesh.publish({ ...updateTags, step: 1 }, update, { to: [mesh.self] })
  return Promise.all(
    nodes.map(async ({ mesh }, i) => {
      const before = mesh.traffic().bytesIn
      if (i === 0) await mesh.clock.sleep(300)
      const { after, missing } = await averagingAgreement(
        omitRepeatedModels(mesh),
        new Float32Array(d).fill(values[i] ?? 0),
        {
          step: 2,
          phase: 'model',
          rounds: 2,
          rule: plan.modelRule,
          f: 1,
          wait: synchronousWait({ deadlineMs: 600_000, missLimit: 2 }, { f: 1, canAdapt: false }),
          into: new Float32Array(d),
          signal: t.signal,
        },
      )
      assert.deepEqual(missing, [])
      assert.ok(after.every((x) => x === 1))
      return (mesh.traffic().bytesIn - before) / (4 * d)
    }),
  )
}

test('equal models cost less than 1 % of a model, also for a member that is late', async (t) => {
  const received = await agree(t, [1, 1, 1, 1])
  assert.ok(Math.max(...received) < 0.01, `${received}`)
})

test('a model that differs arrives everywhere', async (t) => {
  const [, ...received] = await agree(t, [5, 1, 1, 1])
  assert.ok(Math.min(...received) > 1, `${received}`)
})

const envelope = (from: string, byteLength = 8): Envelope => ({
  rosterDigest: new Uint8Array(32),
  from,
  tag: modelTag(2),
  digest: new Uint8Array(32),
  byteLength,
})
const payload: Payload = { bytes: new Uint8Array(8), hashes: new Uint8Array(32) }
const never = () => new Promise<Payload>(() => {})

test('an attacker that announces an honest digest and serves it slowly does not hold up the honest payload', async (t) => {
  const equal = new EqualPayloads(1)
  const slow = equal.get(envelope('attacker'), { run: never, isFast: () => false }, t.signal)
  const honest = equal.get(envelope('honest'), { run: async () => payload, isFast: () => true }, t.signal)
  assert.deepEqual(await Promise.all([slow, honest]), [payload, payload])
})

test('equal announcements share one fast download', async (t) => {
  const equal = new EqualPayloads(1)
  const arrived = Promise.withResolvers<Payload>()
  let checks = 0
  const isFast = () => {
    if (++checks === 3) arrived.resolve(payload)
    return true
  }
  const first = equal.get(envelope('a'), { run: () => arrived.promise, isFast }, t.signal)
  const second = equal.get(envelope('b'), { run: () => assert.fail('a second download'), isFast }, t.signal)
  assert.deepEqual(await Promise.all([first, second]), [payload, payload])
})

test('a known digest with another length is not taken for the known payload', async (t) => {
  const equal = new EqualPayloads(1)
  equal.addOwn(envelope('self'), payload)
  const run = () => Promise.reject(new Error('nobody has it'))
  await assert.rejects(equal.get(envelope('attacker', 12), { run, isFast: () => false }, t.signal), /nobody/)
})

test('an overtaken member downloads at once, because its pacemaker must see the messages', async (t) => {
  const equal = new EqualPayloads(1)
  equal.addOwn({ ...envelope('self'), tag: { ...modelTag(2), phase: 'gradient' } }, undefined)
  const run = t.mock.fn(async () => payload)
  const get = (from: string) =>
    equal.get(envelope(from), { run, isFast: () => true }, t.signal, { overtakenBy: 2 })
  const waiting = [get('a'), get('a')]
  await setImmediate()
  assert.equal(run.mock.callCount(), 0)
  waiting.push(get('b'))
  await setImmediate()
  assert.equal(run.mock.callCount(), 1)
  await Promise.all(waiting)
})

/** Five members, of which four decide. `announce` returns the first byte of the payload that the protocol gets. */
function amongFive(t: TestContext, expected = ['a', 'b', 'c', 'attacker']) {
  const equal = new EqualPayloads(1)
  const [events, downloads]: [string[], { from: string; signal: AbortSignal }[]] = [[], []]
  const terms = { overtakenBy: 2, decidedBy: 4, expected: () => expected, previous: () => 'ended' as const }
  const envelopeOf = (from: string, value: number) => ({ ...envelope(from), digest: Uint8Array.of(value) })
  const payloadOf = (value: number) => ({ ...payload, bytes: Uint8Array.of(value) })
  return {
    events,
    downloads,
    publish: (value: number) => equal.addOwn(envelopeOf('self', value), payloadOf(value), terms),
    async announce(from: string, value: number, isServed = true) {
      const run = (signal: AbortSignal) => {
        downloads.push({ from, signal })
        return isServed ? Promise.resolve(payloadOf(value)) : never()
      }
      const onEvent = (event: string) => void events.push(`${from} ${event}`)
      const { bytes, isStandIn = false } = await equal.get(
        envelopeOf(from, value),
        { run, isFast: () => true },
        t.signal,
        { ...terms, onEvent },
      )
      return [(bytes as Uint8Array)[0], isStandIn]
    },
  }
}

test('a forged model that is announced before all others is never downloaded, and the log says why', async (t) => {
  const { announce, publish, downloads, events } = amongFive(t)
  const forged = announce('attacker', 9)
  await setImmediate()
  publish(1)
  await setImmediate()
  for (const honest of ['a', 'b', 'c']) assert.deepEqual(await announce(honest, 1), [1, false])

  assert.deepEqual(await forged, [1, true])
  assert.deepEqual(downloads, [])
  assert.deepEqual(
    events.filter((event) => event.startsWith('attacker')),
    ['attacker awaits-own', 'attacker awaits-digests', 'attacker outvoted'],
  )
})

test('a model that differs is downloaded at once if too few members are left to outvote it', async (t) => {
  const { announce, publish, events } = amongFive(t, ['a', 'b', 'c'])
  publish(1)
  assert.deepEqual(await announce('a', 2), [2, false])
  assert.deepEqual(events, [])
})

test('a withheld digest only delays the download of a model that differs', async (t) => {
  const { announce, publish } = amongFive(t)
  publish(1)
  await Promise.all([announce('a', 1), announce('b', 1)])
  assert.deepEqual(await announce('c', 2), [2, false])
})

test("a member that differs downloads the others' model, and a download that they outvote is stopped", async (t) => {
  const { announce, publish, downloads } = amongFive(t, [])
  publish(2)
  const forged = announce('attacker', 9, false)
  await setImmediate()
  for (const honest of ['a', 'b', 'c', 'd']) await announce(honest, 1)

  assert.deepEqual(await forged, [1, true])
  assert.deepEqual(
    downloads.map(({ from }) => from),
    ['attacker', 'a'],
  )
  assert.ok(downloads[0]?.signal.aborted)
})

test('a member whose exchange is held up downloads after two looks, unless its deadlines leave time to wait', async (t) => {
  const countDownloads = async (heldUpMs: number | undefined) => {
    const equal = new EqualPayloads(1)
    equal.addOwn({ ...envelope('self'), tag: { ...modelTag(2), phase: 'gradient' } }, undefined)
    const run = t.mock.fn(async () => payload)
    let looks = 0
    const previous = () => {
      if (++looks === 5) equal.addOwn(envelope('self'), payload)
      return 'held-up' as const
    }
    await equal.get(envelope('a'), { run, isFast: () => true }, t.signal, {
      overtakenBy: 1,
      previous,
      heldUpMs,
    })
    return run.mock.callCount()
  }
  assert.deepEqual([await countDownloads(undefined), await countDownloads(60_000)], [1, 0])
})
