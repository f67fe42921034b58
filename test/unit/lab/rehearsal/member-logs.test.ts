import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberLogs } from '../../../../src/lab/rehearsal/member-logs.ts'
import { createLog } from '../../../../src/util/log.ts'

const [a, b] = [
  { peer: '12D3KooWa', number: 1, name: 'member 1' },
  { peer: '12D3KooWb', number: 2, name: 'member 2' },
]

function open() {
  const logs = new MemberLogs([a, b])
  const logOf = (member: typeof a) =>
    createLog({ level: 'debug', format: 'json', write: (line) => logs.add(member, line) })
  return { logs, first: logOf(a), second: logOf(b) }
}

test("each script's output stays in one piece, and a warning appears once for each member", () => {
  const { logs, first, second } = open()
  second.info('trainer: Traceback')
  first.info('trainer: epoch 1')
  second.info('trainer: KeyError')
  first.info('the swarm is complete')
  for (const log of [second, first, second]) log.warn('sent nonsense', { code: 'MESH_BAD', peer: b.peer })
  first.error('the disk is full\x1b[2J')
  const lines = logs.takeLines()
  assert.deepEqual(lines.slice(0, 4), [
    'member 1 | epoch 1',
    'member 2 | Traceback',
    'member 2 | KeyError',
    'members 1, 2: warning: MESH_BAD: sent nonsense peer=member 2',
  ])
  assert.match(lines[4] ?? '', /^member 1: error: the disk is full\P{C}*$/u)
  first.warn('sent nonsense', { code: 'MESH_BAD', peer: b.peer })
  assert.deepEqual(logs.takeLines(), [])
})

test('a fault is shown once, whoever sees it later and however often', () => {
  const { logs, first, second } = open()
  const fault = { code: 'MESH_EQUIVOCATION', peer: b.peer }
  first.warn('sent two messages', fault)
  assert.equal(logs.takeLines().length, 1)
  first.warn('sent two messages', { ...fault, times: 3 })
  second.warn('sent two messages', fault)
  second.warn('sent two messages', { ...fault, peer: a.peer })
  assert.deepEqual(logs.takeLines(), [
    'member 2: warning: MESH_EQUIVOCATION: sent two messages peer=member 1',
  ])
})

test('failures of a script count until it trains again, also if they are alike', () => {
  const { logs, first } = open()
  for (const restartsInMs of [1000, 2000])
    first.warn('It ended.', { code: 'MODEL_TRAINER_EXITED', restartsInMs })
  assert.deepEqual(logs.scriptFailuresOf(a), Array(2).fill('MODEL_TRAINER_EXITED: It ended.'))
  assert.deepEqual(logs.scriptFailuresOf(b), [])
  first.debug('trained')
  assert.deepEqual(logs.scriptFailuresOf(a), [])
})

test("the text after the log is the member's error", () => {
  const { logs, first } = open()
  first.info('ready to train')
  logs.add(a, 'DATA_MISSING: no file.')
  assert.deepEqual([logs.errorOf(a), logs.errorOf(b)], ['DATA_MISSING: no file.', ''])
})

test("an honest member's stall is shown, and an attacker's is not", () => {
  const { logs, first } = open()
  const write = (line: string) => logs.add({ ...b, attack: 'silent' }, line)
  for (const log of [first, createLog({ level: 'debug', format: 'json', write })])
    log.warn('stalled', { code: 'DAEMON_STALLED' })
  assert.deepEqual(logs.takeLines(), ['member 1: warning: DAEMON_STALLED: stalled'])
})
