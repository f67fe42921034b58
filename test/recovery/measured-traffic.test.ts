import assert from 'node:assert/strict'
import { test } from 'node:test'
import { packChunk } from '../../src/gossip/packing.ts'
import { largeDimension } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { roundTag } from '../scenarios/consortium/run-log.ts'

test('the measured traffic is that of the updates, although the lists of message ids are long under FedAdam', async () => {
  const sites = Array.from({ length: 8 }, () => ({ role: 'trainer' as const, trainingMs: 3_000, size: 100 }))
  const { log, traffic } = await playOnDaemons(
    {
      seed: 429,
      f: 2,
      rounds: 3,
      dimension: largeDimension,
      isLarge: true,
      serverOptimiser: 'adam',
      sites,
      accidents: [],
    },
    { cheapCrypto: true },
  )
  const copies = traffic.copies('to', 1, 0, Number(log.beginnings.get(3)))
  const updates = [1, 2].flatMap((round) =>
    log.trainers.flatMap((site) => (site === 1 ? [] : (log.message(site, roundTag(round, 'update')) ?? []))),
  )
  const sent = updates.reduce((sum, { payload }) => sum + packChunk(payload).length, 0) / (4 * largeDimension)
  assert.ok(Math.abs(copies - sent) < 0.05, `${copies} copies were measured, and the updates are ${sent}`)
})
