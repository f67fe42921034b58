/** Which rounds a member saves, on a disk whose pace the test sets. No real time counts. */
import assert from 'node:assert/strict'
import { type FileHandle, open } from 'node:fs/promises'
import { type TestContext, test } from 'node:test'
import type { BegunRound } from '../../../../src/protocols/round-saver.ts'
import { begun, openStateDirectory } from './state-directory.ts'

/** The positions take 200 kB and the whole round 250 kB. On a fast disk, a round is saved from 210 ms on. */
const [positionBytes, smallRoundBytes] = [100_000, 250_000]

function withLargePositions(round: BegunRound): BegunRound {
  return {
    ...round,
    withPositions: (use) =>
      round.withPositions((all) => use(all.map((one) => ({ ...one, bytes: new Uint8Array(positionBytes) })))),
  }
}

/** Returns a member whose clock moves only while it trains or writes its positions. */
async function startMember(t: TestContext, writeMs: number, bytes = smallRoundBytes) {
  const { data, start } = await openStateDirectory(t)
  const disk = { writeMs }
  let [now, step] = [0, 0]
  await using directory = await open(data)
  t.mock.method(Object.getPrototypeOf(directory), 'sync', async function (this: FileHandle) {
    if ((await this.stat()).size >= positionBytes) now += disk.writeMs
  })
  const sleep = () => new Promise<void>(() => {})
  const rounds = start({ bytes, steps: 1_000, clock: { now: () => now, sleep, hold: (work) => work } })
  return {
    disk,
    /** Returns one character for each round: `S` if it was saved from its start. */
    async play(count: number, trainingMs: number): Promise<string> {
      let saved = ''
      while (saved.length < count) {
        const round = withLargePositions(begun(++step))
        await rounds.beginRound(round)
        saved += rounds.isSaving ? 'S' : '-'
        now += trainingMs
        await rounds.endExchange(round)
      }
      return saved
    },
  }
}

for (const [claim, writeMs, trainingMs, expected] of [
  ['a fast disk saves rounds of 250 ms', 10, 250, 'SSSSS'],
  ['a slow disk stops saving them', 13, 250, 'S----'],
  ['it saves rounds that are long beside its pace', 13, 280, 'SSSSS'],
  ['even the slowest disk saves rounds of 300 ms', 60_000, 300, 'SSSSS'],
  ['even the fastest disk saves no round of 205 ms', 0, 205, 'S----'],
] as const)
  test(claim, async (t) => {
    const { play } = await startMember(t, writeMs)
    assert.equal(await play(5, trainingMs), expected)
  })

test('a slow disk saves rounds of 30 s, unless a fast one would not', async (t) => {
  const play = async (bytes: number, trainingMs: number) => {
    const saved = await (await startMember(t, 60_000, bytes)).play(3, trainingMs)
    t.mock.restoreAll()
    return saved
  }
  assert.equal(await play(200e6, 29_000), 'S--')
  assert.equal(await play(200e6, 30_000), 'SSS')
  assert.equal(await play(800e6, 30_000), 'S--')
})

test('one slow write does not interrupt the saving', async (t) => {
  const { disk, play } = await startMember(t, 10)
  await play(2, 250)
  disk.writeMs = 1_000
  await play(1, 250)
  disk.writeMs = 10
  assert.equal(await play(4, 250), 'SSSS')
})

test('a member tries a slow disk again, and goes on saving if it has become fast', async (t) => {
  const { disk, play } = await startMember(t, 13)
  assert.equal(await play(3, 250), 'S--')
  disk.writeMs = 10
  assert.equal(await play(8, 250), '---SSSSS')
})
