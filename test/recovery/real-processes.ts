/** The long tests of recovery with real processes, signals, sockets and files. Times are only reported. */

import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite, type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { DaemonStatus } from '../../src/results/status/status.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { dimension } from './classifier.ts'
import type { PacedOptions } from './paced-daemon.ts'

class Member {
  /** The status at the start of the latest gradient. */
  status: DaemonStatus | undefined
  log = ''
  longestStepMs = 0
  child: ChildProcess | undefined
  readonly faults = new Set<string>()
  readonly #options: PacedOptions

  constructor(options: PacedOptions) {
    this.#options = options
  }

  get step(): number {
    return this.status?.step ?? 0
  }

  start(origin?: PacedOptions['origin']): void {
    const argument = JSON.stringify({ ...this.#options, origin })
    this.log = ''
    this.child = fork(new URL('paced-daemon.ts', import.meta.url), [argument], { silent: true, execArgv: [] })
    this.child.stderr?.on('data', (text) => {
      this.log += text
    })
    let since = performance.now()
    this.child.on('message', (status: DaemonStatus) => {
      if (status.step > 1) this.longestStepMs = Math.max(this.longestStepMs, performance.now() - since)
      since = performance.now()
      this.status = status
      for (const { code } of status.faults) this.faults.add(code)
    })
  }

  async kill(): Promise<void> {
    if (this.child?.kill('SIGKILL')) await once(this.child, 'close')
  }
}

async function startSwarm(t: TestContext, n: number, gradientMs: number, settings: SwarmInput = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-recovery-'))
  const members = Array.from(
    { length: n },
    (_, i) => new Member({ data: join(directory, `${i}`), gradientMs }),
  )
  const [first, last] = [members[0], members.at(-1)]
  assert.ok(first && last)
  t.after(async () => {
    for (const member of members) await member.kill()
    await rm(directory, { recursive: true })
    assert.deepEqual(
      members.flatMap(({ faults }) => [...faults]),
      [],
    )
  })
  const until = async (holds: () => unknown) => {
    for (const since = performance.now(); !holds(); await setTimeout(20))
      if (performance.now() - since > 600_000)
        assert.fail(`never true: ${holds}\n${members.map(({ log }) => log).join('\n')}`)
  }
  /** Waits until the last member logs its return, and the first one uses its vectors again. */
  const untilReturned = async () => {
    await until(() => last.log.includes('DAEMON_RETURNED'))
    const { step } = first
    await until(() =>
      first.status?.members.some(
        ({ peer, lastHeardStep }) => peer === last.status?.peer && lastHeardStep > step,
      ),
    )
    return first.step - step
  }
  first.start({ n, model: dimension, training: { steps: 100_000 }, ...settings })
  await until(() => first.status)
  for (const member of members.slice(1)) member.start(first.status?.addresses[0])
  await until(() => members.every(({ step }) => step > 1))
  return { members, first, last, until, untilReturned }
}

// The processes are idle most of the time.
suite('real processes', { concurrency: true }, () => {
  test('one of five processes gets SIGKILL 50 times', async (t) => {
    const { first, last, untilReturned } = await startSwarm(t, 5, 80)
    const delays: number[] = []
    while (delays.length < 50) {
      await setTimeout(4_000 * Math.random())
      await last.kill()
      last.start()
      delays.push(await untilReturned())
    }
    t.diagnostic(
      `heard at most ${Math.max(...delays)} steps after its return; longest step ${Math.round(first.longestStepMs)} ms`,
    )
  })

  test('one of four processes gets SIGSTOP for 60 s', async (t) => {
    const { first, last, untilReturned } = await startSwarm(t, 4, 20)
    last.child?.kill('SIGSTOP')
    await setTimeout(60_000)
    const missed = first.step - last.step
    last.child?.kill('SIGCONT')
    t.diagnostic(`missed ${missed} steps; heard ${await untilReturned()} steps after its return`)
  })

  test('under learn, all get SIGKILL at step 250; two start, a third after 5 minutes, the fourth 100 steps later', async (t) => {
    const { members, first, last, until, untilReturned } = await startSwarm(t, 4, 300, {
      agreement: { protocol: 'learn' },
      training: { steps: 450 },
      synchrony: { deadlineMs: 5_000 },
    })
    await until(() => first.step >= 250)
    await Promise.all(members.map((member) => member.kill()))
    for (const member of members.slice(0, 2)) member.start()
    await setTimeout(300_000)
    for (const { status } of members.slice(2))
      assert.match(first.log, new RegExp(`DAEMON_STALLED .*${status?.peer}`))
    const since = performance.now()
    members[2]?.start()
    await until(() => first.step >= 257)
    t.diagnostic(
      `step 257 ended ${Math.round(performance.now() - since)} ms after the start of the third process`,
    )
    await until(() => first.step >= 357)
    for (const { log } of members.slice(0, 3)) assert.match(log, /DAEMON_RETURNED .* round 257 on/)
    last.start()
    await untilReturned()
    await until(() => members.every(({ child }) => child?.exitCode === 0))
  })
})
