/** The table of src/messaging/waiting/README.md, "Who is awaited". Each letter is a member. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Quorums } from '../../../../src/messaging/quorums.ts'
import {
  MemberTable,
  type MemberTableOptions,
  type WorkStatement,
} from '../../../../src/messaging/waiting/member-table.ts'
import { grace, never } from './example-times.ts'

const silence = 20_000
const notAwaited = Number.NEGATIVE_INFINITY

/** At first, all members but d are connected. */
function tableOf(statementOf: MemberTableOptions['statementOf'] = () => 'working'): MemberTable {
  const quorums = new Quorums([...'abcdz'], { f: 1, evaluators: new Set('z') })
  const table = new MemberTable({ quorums, statementOf, graceMs: grace, silenceMs: () => silence })
  table.setConnected(new Set('abcz'), 0)
  return table
}

test('a connected member that works is awaited, however many rounds it has missed', () => {
  const table = tableOf()
  table.readStatements(9, 100)
  assert.equal(table.awaitedUntil('b', 9), never)
  assert.equal(table.reconnectsUntil('b', 9), notAwaited)
})

test('a member that was never connected is not awaited', () => {
  assert.equal(tableOf().awaitedUntil('d', 1), notAwaited)
})

test('the time for a disconnected member counts from the loss of its own connection', () => {
  const table = tableOf()
  table.setConnected(new Set('acd'), 100)
  table.setConnected(new Set('a'), 200)
  assert.equal(table.awaitedUntil('b', 1), 100 + silence)
})

test('silence counts anew after a time without a quorum of connections, except for a forgotten member', () => {
  const table = tableOf()
  table.setConnected(new Set('a'), 100)
  table.setConnected(new Set('ac'), 5 * silence)
  assert.deepEqual([table.awaitedUntil('b', 1), table.awaitedUntil('d', 1)], [6 * silence, notAwaited])
})

test('a message through others renews the wait for a member, but not that for its connection', () => {
  const table = tableOf()
  table.setConnected(new Set('a'), 100)
  table.addSignOfLife('b', 500)
  assert.equal(table.awaitedUntil('b', 1), 500 + silence)
  assert.equal(table.reconnectsUntil('b', 1), 100 + silence)
})

test('a member whose time has run out is forgotten, so that a longer round does not revive it', () => {
  const table = tableOf()
  table.setConnected(new Set('a'), 100)
  table.addSignOfLife('d', 100)
  const awaited = () => [table.awaitedUntil('b', 1), table.awaitedUntil('d', 1)]
  table.forgetSilent(99 + silence)
  assert.deepEqual(awaited(), [100 + silence, 100 + silence])
  table.forgetSilent(100 + silence)
  assert.deepEqual(awaited(), [notAwaited, notAwaited])
})

test('a restarted member is awaited from the first step in which it may sign', () => {
  const table = tableOf((_, step) => (step < 5 ? 'skips' : 'working'))
  assert.equal(table.awaitedUntil('b', 4), notAwaited)
  assert.equal(table.awaitedUntil('b', 5), never)
  assert.equal(table.awaitedUntil('b', 4, 5), never)
})

test('a member whose script has crashed is awaited for 8 s, and again once the script works', () => {
  let statement: WorkStatement = 'idle'
  const table = tableOf(() => statement)
  table.readStatements(1, 100)
  table.readStatements(1, 200)
  assert.equal(table.awaitedUntil('b', 1), 100 + grace)
  statement = 'working'
  table.readStatements(1, 10 * grace)
  assert.equal(table.awaitedUntil('b', 1), never)
})

test('the 8 s of a member that returns count from its return', () => {
  const table = tableOf(() => 'idle')
  table.readStatements(1, 100)
  table.setConnected(new Set('abcd'), 500)
  table.readStatements(1, 500)
  assert.equal(table.awaitedUntil('d', 1), 500 + grace)
})

test('a member whose script crashes after its commitment stays awaited in that round', () => {
  const table = tableOf(() => 'idle')
  table.addTrained('b', 3)
  table.readStatements(3, 100)
  assert.deepEqual([table.awaitedUntil('b', 3), table.awaitedUntil('b', 4)], [never, 100 + grace])
})

test('a member that has stopped cleanly is not awaited', () => {
  const table = tableOf(() => 'idle')
  table.setConnected(new Set('a'), 100)
  assert.deepEqual([table.awaitedUntil('b', 1), table.reconnectsUntil('b', 1)], [notAwaited, notAwaited])
})

test('only members that are disconnected or not awaited are absent', () => {
  const table = tableOf((peer) => (({ b: 'idle', c: 'skips' }) as const)[peer as string] ?? 'working')
  table.readStatements(1, 0)
  table.readStatements(1, grace)
  assert.deepEqual(
    [...'abcd'].filter((peer) => table.isAbsent(peer, 1)),
    [...'bcd'],
  )
})

test('a round is reached once f + 1 trainers have committed in it or later', () => {
  const table = tableOf()
  assert.equal(table.reached, 0)
  table.addTrained('b', 9)
  table.addTrained('z', 9)
  assert.equal(table.reached, 0)
  table.addTrained('c', 4)
  table.addTrained('c', 2)
  assert.equal(table.reached, 4)
})

test('a stranger has no row', () => {
  assert.throws(() => tableOf().isConnected('x'), /x is not a member/)
})
