/** A script that is training when its member is stopped. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { scriptFacts } from '../../../../src/daemon/learner/script-facts.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { advanceWarning } from '../../../../src/util/signal.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'
import { withPython } from './line-trainer.ts'

const script = `
import os, signal, sys, threading, time, medoid

def wait_for(name):
    print("waits for", name, flush=True)
    while not os.path.exists(name):
        time.sleep(0.01)

signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
w = [7.0]
try:
    with medoid.join({"w": w}) as swarm:
        while swarm.receive():
            w[0] += 1
            wait_for("round")
            swarm.send(1)
finally:
    time.sleep(0.2)
    with open("saved", "w") as file:
        file.write(getattr(sys.exc_info()[0], "__name__", str(w)))
if "thread" in sys.argv:
    threading.Thread(target=wait_for, args=["thread"]).start()
`

/** Starts the script, and resolves while it trains. */
async function train(t: TestContext, words = '') {
  const folder = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  t.after(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'train.py'), script)
  let onLine = (_: string) => {}
  const logs = (text: string) =>
    new Promise<void>((resolve) => {
      onLine = (line) => line.includes(text) && resolve()
    })
  const member = new AbortController()
  const trainer = await startTrainer({
    // With a command after it, the shell stays the script's parent.
    command: `cd ${folder} && ${process.env.PYTHON ?? 'python3'} train.py ${words} && true`,
    log: { ...silentLog, info: (line) => onLine(line) },
    signal: member.signal,
    run: {
      ...scriptFacts(initSwarm(), { member: 1, name: 'a', dataset: undefined }, 'swarm'),
      state: folder,
    },
  })
  const round = trainer.gradient({ step: 1 }).catch(() => {})
  await logs('waits for round')
  const path = join(folder, 'saved')
  const saved = async () => (existsSync(path) ? readFile(path, 'utf8') : undefined)
  const release = (name: string) => writeFile(join(folder, name), '')
  return { trainer, member, round, logs, saved, release }
}

for (const [how, expected] of [
  ['close', '[7.0]'],
  ['abort', 'AbortedError'],
] as const)
  test(
    `after a scheduler's warning, ${how} lets a script finish its round and save`,
    withPython,
    async (t) => {
      const { trainer, member, logs, saved, release } = await train(t)
      member.abort(advanceWarning)
      const ended = trainer[how]('stopped')
      await Promise.race([ended, logs('to finish its round')])
      await release('round')
      await ended
      assert.deepEqual([await saved(), trainer.warnings.all], [expected, []])
    },
  )

test('a round that outlasts half of the warning ends with SIGTERM', withPython, async (t) => {
  const { trainer, member, round, logs, saved } = await train(t)
  member.abort(advanceWarning)
  await round
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const ended = trainer.close()
  await Promise.race([ended, logs('to finish its round')])
  t.mock.timers.tick(300_000)
  await ended
  assert.equal(await saved(), 'SystemExit')
})

test('Ctrl-C sends SIGTERM to a busy script', withPython, async (t) => {
  const { trainer, member, saved } = await train(t)
  member.abort()
  await trainer.close()
  assert.equal(await saved(), 'SystemExit')
})

test('the log says that it waits for a script with a leftover thread', withPython, async (t) => {
  const { trainer, round, logs, release } = await train(t, 'thread')
  await release('round')
  await round
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const finished = trainer.finish()
  await logs('waits for thread')
  const said = logs('waiting for the trainer to exit').then(() => 'said')
  t.mock.timers.tick(10_000)
  await release('thread')
  assert.deepEqual([await Promise.race([said, finished]), await finished], ['said', undefined])
})

test('a script sees no round past the planned ones after a restart near the end', withPython, async (t) => {
  const state = await mkdtemp(join(tmpdir(), 'medoid-test-'))
  t.after(() => rm(state, { recursive: true }))
  const reportsRound = `
import medoid
with medoid.join({"w": [7.0]}) as swarm:
    while swarm.receive():
        swarm.send(swarm.round)
`
  await writeFile(join(state, 'train.py'), reportsRound)
  const facts = scriptFacts(initSwarm({}), { member: 1, name: 'a', dataset: undefined }, 'swarm')
  const trainer = await startTrainer({
    command: `${process.env.PYTHON ?? 'python3'} ${join(state, 'train.py')}`,
    log: silentLog,
    run: { ...facts, steps: 8, state },
  })
  const seen: number[] = []
  for (const step of [7, 10]) {
    await trainer.gradient({ step })
    seen.push(trainer.size())
  }
  await trainer.close()
  assert.deepEqual(seen, [7, 8])
})
