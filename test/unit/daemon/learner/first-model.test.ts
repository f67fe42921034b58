import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  categoryCounts,
  completeDataSettings,
  fitCategoryLists,
} from '../../../../src/daemon/learner/data-facts.ts'
import { fetchFirstModel } from '../../../../src/daemon/learner/first-model.ts'
import { startTimeoutMs } from '../../../../src/daemon/recovery/handover.ts'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { type DataSummary, emptySummary } from '../../../../src/data/shared-facts.ts'
import { uniform } from '../../../../src/lab/simulator/links.ts'
import { simulate } from '../../../../src/lab/simulator/world.ts'
import { fixedBytes } from '../../../../src/messaging/codec.ts'
import type { DescribeTag, Mesh } from '../../../../src/messaging/mesh.ts'
import type { FetchFile } from '../../../../src/peer/services/member-files.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { seeded, seedsUpTo } from '../../lab/simulator/seeded.ts'

const file = Uint8Array.of(1, 2, 3, 4)
const { settings } = resolveSwarm({
  defaults: 'plain',
  model: 'table',
  modelFile: { sha256: toHex(sha256(file)), bytes: file.length, parameters: 1 },
})

// The simulator has no streams, so the file travels as the answer to an ask.
const fileTag = { step: 0, phase: 'model', kind: 'file', round: 0 }
const describe = (): DescribeTag => () => ({
  maxBytes: file.length,
  codec: fixedBytes(file.length),
  audience: 'recipients',
})
function fetcherOf(mesh: Mesh): FetchFile {
  return (peer, request) => mesh.ask(peer, fileTag, request)
}

seeded(
  'a joiner takes no other file than the signed one, whoever sends it',
  async ({ seed, watch }) => {
    const world = watch(simulate({ n: 4, seed, describe, latency: uniform(1, 20) }))
    const [founder, silent, honest, joiner] = world.meshes
    assert.ok(founder && silent && honest && joiner)
    founder.offer(fileTag, Uint8Array.of(4, 3, 2, 1))
    honest.offer(fileTag, file)
    const { signal } = new AbortController()
    const received = fetchFirstModel(joiner, settings, {
      fetchFile: fetcherOf(joiner),
      founder: founder.self,
      signal,
    })
    assert.deepEqual(await world.clock.until(received), file)
    assert.deepEqual(
      world.blames.map(({ peer, kind }) => [peer, kind]),
      [[founder.self, 'AGREEMENT_WRONG_PAYLOAD']],
    )
  },
  { seeds: seedsUpTo(3) },
)

seeded(
  'if the founder sends the file to one member only, the others get it from this member',
  async ({ seed, watch }) => {
    const world = watch(simulate({ n: 5, seed, describe, latency: uniform(1, 20) }))
    const [founder, ...joiners] = world.meshes
    assert.ok(founder)
    const favourite = joiners[seed % joiners.length]?.self
    founder.offer(fileTag, (asker) => (asker === favourite ? file : undefined))
    const { signal } = new AbortController()
    const received = joiners.map(async (joiner) => {
      const own = await fetchFirstModel(joiner, settings, {
        fetchFile: fetcherOf(joiner),
        founder: founder.self,
        signal,
      })
      joiner.offer(fileTag, own)
      return own
    })
    for (const one of await world.clock.until(Promise.all(received))) assert.deepEqual(one, file)
  },
  { seeds: seedsUpTo(3) },
)

seeded('a joiner that gets no file names the founder and ends in bounded time', async ({ seed, watch }) => {
  const world = watch(simulate({ n: 3, seed, describe, latency: uniform(1, 20) }))
  const [founder, , joiner] = world.meshes
  assert.ok(founder && joiner)
  const waiting: (readonly string[])[] = []
  const { signal } = new AbortController()
  const onWaiting = (missing: readonly string[]) => waiting.push(missing)
  const received = fetchFirstModel(joiner, settings, {
    fetchFile: fetcherOf(joiner),
    founder: founder.self,
    onWaiting,
    signal,
  })
  await assert.rejects(world.clock.until(received), {
    code: 'DAEMON_MODEL_WITHHELD',
    message: new RegExp(`within 135 s\\. The founder ${founder.self} `),
  })
  assert.equal(Math.round(world.clock.now()), 135_000)
  assert.deepEqual(waiting[0], [founder.self])
})

test('a joiner asks nobody else while it gets its share of the line of the founder', async () => {
  const countAsked = async (msPerByte: number) => {
    const { clock, meshes } = simulate({ n: 8, seed: 1, describe })
    const [{ self: founder } = assert.fail(), joiner = assert.fail()] = meshes
    let asked = 0
    const fetchFile: FetchFile = async (peer, { onBytes }) => {
      asked += 1
      for (const _ of peer === founder ? file : [])
        await joiner.clock.sleep(msPerByte).then(() => onBytes?.(1))
      return file
    }
    await clock.until(
      fetchFirstModel(joiner, settings, { fetchFile, founder, signal: new AbortController().signal }),
    )
    return asked
  }
  assert.deepEqual([await countAsked(4_000), await countAsked(20_000)], [1, 2])
})

test('members wait for each other until a line of 8 Mbit/s has carried the model to all', () => {
  const modelFile = { ...settings.modelFile, bytes: 400e6 }
  assert.equal(startTimeoutMs({ ...settings, modelFile }, 4), 120_000 + 3 * 400_000)
})

const summary: DataSummary = {
  ...emptySummary,
  numbers: new Map([['age', { mean: 60, deviation: 10 }]]),
  terms: new Map([
    ['outcome', ['well', 'ill']],
    ['ward', ['north', 'south']],
  ]),
}

test("the founder's data settle the columns and the classes that the swarm file leaves open", () => {
  const given = dataSettings.parse({ kind: 'table', target: 'outcome' })
  const { inputs, categories, classes } = completeDataSettings(given, summary)
  assert.deepEqual([inputs, categories, classes], [['age', 'ward'], ['ward'], ['ill', 'well']])
  const chosen = completeDataSettings(
    { ...given, inputs: ['age'], classes: ['well', 'ill', 'dead'] },
    summary,
  )
  assert.deepEqual([chosen.inputs, chosen.categories, chosen.classes.length], [['age'], [], 3])
})

test('every member has as many categories as the model tells apart, however many it knows', () => {
  const data = completeDataSettings(dataSettings.parse({ kind: 'table', target: 'outcome' }), summary)
  assert.deepEqual(categoryCounts(data, summary, false), [2])
  assert.ok((categoryCounts(data, summary, true)[0] ?? 0) > 2)
  const countOf = (places: number) => fitCategoryLists(summary, data, [places]).terms.get('ward')
  assert.equal(new Set(countOf(5)).size, 5)
  assert.deepEqual(countOf(5)?.slice(0, 2), ['north', 'south'])
  assert.deepEqual(countOf(1), ['north'])
})
