import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readCorpus } from '../../../scenarios/fuzz/corpus.ts'
import { loopbackMdns } from './loopback-mdns.ts'

test('mDNS packets are dropped when they have used up their processor time', async (t) => {
  const mdns = await loopbackMdns(1e-9)
  t.after(mdns.close)
  const answer = readCorpus('discovery')[0]?.subarray(1) ?? assert.fail()
  assert.ok(mdns.receive(answer))
  for (let packets = 0; mdns.receive(answer) !== undefined; packets++) assert.ok(packets < 2_000_000)
})
