import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CodedError } from '../../../src/util/coded-error.ts'
import { createLog, type LogFormat, type LogLevel, logLineOf, silentLog } from '../../../src/util/log.ts'
import { maxLimitedPairs, maxLinesPerMinute } from '../../../src/util/log-limit.ts'

function logTo(lines: string[], level: LogLevel = 'debug', format: LogFormat = 'text') {
  return createLog({ level, format, write: (line) => lines.push(line) })
}

test('a line in text format starts with time, level and code, and ends with its fields', () => {
  const lines: string[] = []
  logTo(lines).warn('sent a NaN', { code: 'CODEC_NOT_FINITE', peer: 'p1', times: 3, absent: undefined })
  assert.match(lines.join(), /^\d\d:\d\d:\d\d warn {2}CODEC_NOT_FINITE sent a NaN peer=p1 times=3$/)
})

test('a line in JSON format is one JSON object', () => {
  const lines: string[] = []
  logTo(lines, 'info', 'json').error('cannot go on', { code: 'DAEMON_BAD_STATE', step: 7 })
  const { time, ...rest } = JSON.parse(lines[0] ?? '')
  assert.ok(!Number.isNaN(Date.parse(time)))
  assert.deepEqual(rest, { level: 'error', msg: 'cannot go on', code: 'DAEMON_BAD_STATE', step: 7 })
})

test('lines below the level are not written', () => {
  const lines: string[] = []
  const log = logTo(lines, 'warn')
  for (const write of [log.debug, log.info, log.warn, log.error]) write('x')
  assert.equal(lines.length, 2)
  silentLog.error('x')
})

test('text from other peers cannot break a line into two', () => {
  const lines: string[] = []
  logTo(lines).info('first\nsecond', { name: '\x1b[2J\r\n' })
  assert.match(lines.join(), /first\?second name=\?\[2J\?\?$/)
})

test('logLineOf returns the sentence of an error, with its code as a field', () => {
  assert.deepEqual(logLineOf(new CodedError({ code: 'X_Y' }, 'what was wrong')), [
    'what was wrong',
    { code: 'X_Y' },
  ])
})

test('each code and peer has a rate limit, and the log says later how many lines it left out', () => {
  const lines: string[] = []
  let nowMs = 0
  const log = createLog({
    level: 'info',
    format: 'text',
    write: (line) => lines.push(line),
    now: () => nowMs,
  })
  for (let step = 0; step < 100; step++) {
    for (const peer of ['p1', 'p2']) log.warn('sent a NaN', { code: 'CODEC_NOT_FINITE', peer })
    log.warn(`step ${step} left the model unchanged`)
    log.info('model written')
  }
  const counts = ['p1', 'p2', 'unchanged', 'written'].map(
    (end) => lines.filter((line) => line.endsWith(end)).length,
  )
  assert.deepEqual(counts, [20, 20, 20, 100])
  lines.length = 0
  nowMs = 60_000
  log.warn('sent a NaN', { code: 'CODEC_NOT_FINITE', peer: 'p1' })
  assert.match(lines[0] ?? '', /left out problem=CODEC_NOT_FINITE peer=p1 lines=80$/)
  assert.match(lines.at(-1) ?? '', /sent a NaN peer=p1$/)
})

test('a stranger with ever new ids cannot evade the rate limit', () => {
  const lines: string[] = []
  const log = createLog({ level: 'info', format: 'json', write: (line) => lines.push(line), now: () => 0 })
  for (let i = 0; i < 5000; i++) log.warn('is idle', { code: 'PEER_IDLE_STRANGER', peer: `p${i}` })
  assert.equal(lines.length, maxLimitedPairs + maxLinesPerMinute)
})
