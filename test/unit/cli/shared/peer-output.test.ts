import assert from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { conclusionLines } from '../../../../src/cli/shared/peer-lines.ts'
import { openPeerOutput } from '../../../../src/cli/shared/peer-output.ts'
import { daemonError } from '../../../../src/daemon/errors.ts'
import { LogFile, logPaths, maxLogBytes } from '../../../../src/daemon/state/log-file.ts'
import { progressFilter, resultReporter } from '../../../../src/results/dashboard/progress-line.ts'
import { Screen } from '../../../../src/util/terminal/terminal.ts'
import { statusOf } from '../../results/dashboard/sample-swarm.ts'

async function directory(t: TestContext): Promise<string> {
  const data = await mkdtemp(join(tmpdir(), 'medoid-log-'))
  t.after(() => rm(data, { recursive: true }))
  return data
}

test('the log keeps two bounded files, each with the version, and a failure is told once', async (t) => {
  const data = await directory(t)
  const failures: string[] = []
  const file = new LogFile((reason) => failures.push(reason))
  file.open(data)
  for (let i = 0; i < 70; i++) file.write(`time ${i} ${'x'.repeat(100_000)}`)
  assert.deepEqual((await readdir(data)).sort(), ['medoid.log', 'medoid.log.1'])
  const texts = await Promise.all(logPaths(data).map((path) => readFile(path, 'utf8')))
  for (const text of texts)
    assert.ok(text.startsWith('time info  medoid ') && text.length < maxLogBytes + 101_000)
  assert.deepEqual(
    texts
      .join('')
      .match(/(?<=^time )\d+/gm)
      ?.map(Number),
    Array.from({ length: 30 }, (_, i) => 40 + i),
  )
  file.open(join(data, 'absent'))
  for (const line of ['a', 'b']) file.write(line)
  assert.equal(failures.length, 1)
})

test("a terminal gets no routine lines, and a refusal no script's traceback; the file has both", async (t) => {
  for (const isTTY of [false, true]) {
    const data = await directory(t)
    let text = ''
    const stream = { isTTY, writableLength: 0, write: (more: string) => (text += more) }
    const output = openPeerOutput({ json: false, log: 'text', logLevel: 'info' }, new Screen(stream), stream)
    const traceback = (error: string) => {
      for (const line of ['Traceback (most recent call last):', error]) output.log.info(`trainer: ${line}`)
    }
    traceback('KeyError')
    output.keepIn(data)
    output.log.info('model written')
    output.end(daemonError({ code: 'DAEMON_REMOVED', data, successor: undefined }))
    traceback('AbortedError')
    assert.deepEqual(
      text.match(/\w+Error|model written/g),
      isTTY ? ['KeyError'] : ['KeyError', 'model written'],
    )
    assert.match(
      await readFile(logPaths(data)[1], 'utf8'),
      /KeyError.*model written.*DAEMON_REMOVED.*AbortedError/s,
    )
  }
})

test('the file records a stop on request as no error', async (t) => {
  const data = await directory(t)
  const stream = { isTTY: false, writableLength: 0, write: () => {} }
  const output = openPeerOutput({ json: false, log: 'text', logLevel: 'info' }, new Screen(stream), stream)
  output.keepIn(data)
  output.end(AbortSignal.abort().reason)
  assert.match(await readFile(logPaths(data)[1], 'utf8'), / info +stopped\n$/)
})

test('a progress line comes once a minute, at once for a stall, and never unchanged', () => {
  const isNews = progressFilter()
  const stalled = { ...statusOf(0, 3), stalled: true, waitingFor: ['12D3KooWSample2'] }
  const moments = [
    [statusOf(0, 1), 0, true],
    [statusOf(0, 2), 5, false],
    [statusOf(0, 3), 60, true],
    [statusOf(0, 3), 600, false],
    [stalled, 605, true],
    [stalled, 6000, false],
    [statusOf(0, 4), 6005, true],
  ] as const
  for (const [status, seconds, expected] of moments)
    assert.equal(isNews(status, 1000 * seconds), expected, `${seconds}`)
})

test('a log gets one result for each tenth of the run, and leaves the last to the closing lines', () => {
  const lineOf = resultReporter()
  const steps = Array.from({ length: 21 }, (_, i) => 5 * i)
  const lines = steps.flatMap(
    (step) => lineOf({ step, accuracy: step / 100, loss: 1, samples: 9 }, 100) ?? [],
  )
  assert.deepEqual(
    lines,
    [1, 2, 3, 4, 5, 6, 7, 8, 9].map((tenth) => `${tenth}0 of 100: accuracy 0.${tenth}000`),
  )
})

test('the closing lines explain a finding only if the log has not shown it', () => {
  const status = statusOf(0, 180)
  const finding = { code: 'FINDING_LEFT_OUT', message: 'FINDING_LEFT_OUT: why', about: status.peer }
  const report = { ...status, seconds: 1, stepMs: [], warnings: [finding] }
  const warningsAt = (logLevel: 'info' | 'error') => {
    const stream = { writableLength: 0, write() {} }
    const output = openPeerOutput({ json: false, log: 'text', logLevel }, new Screen(stream), stream)
    output.log.warn('why', { code: finding.code })
    return conclusionLines(report, 'here', output.hasWarned).filter((line) => line.startsWith('warning'))
  }
  assert.match(
    `${warningsAt('info')}`,
    /^warning FINDING_LEFT_OUT still stands for .* status --data here has/,
  )
  assert.deepEqual(warningsAt('error'), ['warning FINDING_LEFT_OUT: why'])
})
