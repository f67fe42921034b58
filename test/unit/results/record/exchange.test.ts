import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { protocolId } from '../../../../src/gossip/wire.ts'
import { sendFrame } from '../../../../src/peer/base/stream-io.ts'
import type { Host } from '../../../../src/peer/host/host.ts'
import type { Identity } from '../../../../src/peer/identity.ts'
import { maxStatementBytes, statementGraceMs } from '../../../../src/peer/limits/statements.ts'
import { answered, call, serveCalls, serveRequests } from '../../../../src/peer/membership/json-call.ts'
import { StatementExchange, statementProtocol } from '../../../../src/results/record/exchange.ts'
import { connectedHosts, sealedBy, signedRun } from './signed-run.ts'

test('honest members get the largest statements, beside a silent member, a liar and one that is starting', async (t) => {
  const run = await signedRun(5)
  const hosts = await connectedHosts(run.members)
  t.after(() => Promise.all(hosts.map((host) => host.close())))
  const [early, late, silent, liar] = hosts as [Host, Host, Host, Host]
  const keyOf = (host: Host) => run.members[hosts.indexOf(host)] as Identity
  const statement = run.statement('a'.repeat(64))
  const lies = [
    sealedBy(keyOf(liar), { ...statement, predicate: 1 }),
    sealedBy(keyOf(liar), (await signedRun(4)).statement('a'.repeat(64))),
    { ...sealedBy(keyOf(liar), statement), payload: 'e30=' },
    sealedBy(keyOf(silent), statement),
  ]
  await serveCalls(liar, statementProtocol, () => ({ envelope: lies[0] }))
  const unanswered: { readonly status: string }[] = []
  await silent.node.handle(protocolId('statement'), (stream) => void unanswered.push(stream))
  let f = 1
  const [first, second] = [early, late].map((host) => new StatementExchange(host, run.id, () => f))
  assert.ok(first && second)
  await Promise.all([first.serve(), second.serve()])
  const { signal } = t
  const toEarly = liar.node.getConnections(early.node.peerId)[0] ?? assert.fail()
  for (const envelope of lies)
    assert.deepEqual(await call(toEarly, statementProtocol, { envelope }), answered({}))

  first.add(sealedBy(keyOf(early), statement), early.self)
  await first.settle(signal)
  assert.deepEqual(
    unanswered.map(({ status }) => status),
    ['open'],
    'it has not waited for the call to fail',
  )
  second.add(sealedBy(keyOf(late), { ...statement, more: 'x'.repeat(0.74 * maxStatementBytes) }), late.self)
  await silent.close()
  f = 0
  await first.settle(signal)
  assert.deepEqual([...first.statements.keys()], [early.self, late.self])
  assert.deepEqual([...second.statements.keys()], [early.self, late.self])
})

test('with f members absent, a member waits for the statement of a slow one', async (t) => {
  const run = await signedRun(4)
  const present = run.members.slice(0, 3)
  const hosts = await connectedHosts(present)
  t.after(() => Promise.all(hosts.map((host) => host.close())))
  const [own, quick, slow] = hosts as [Host, Host, Host]
  const envelopeOf = (host: Host) =>
    sealedBy(present[hosts.indexOf(host)] as Identity, run.statement('a'.repeat(64)))
  await serveCalls(quick, statementProtocol, () => ({ envelope: envelopeOf(quick) }))
  await serveRequests(slow, statementProtocol, async (_request, _peer, stream) => {
    await setTimeout(2 * statementGraceMs)
    sendFrame(stream, Buffer.from(JSON.stringify({ envelope: envelopeOf(slow) })))
  })
  const exchange = new StatementExchange(own, run.id, () => 1)
  exchange.add(envelopeOf(own), own.self)
  const signers = run.members.map(({ peer }) => peer)
  await exchange.collect(t.signal, signers, 1)
  assert.deepEqual(new Set(exchange.statements.keys()), new Set(hosts.map(({ self }) => self)))
})
