/** What the daemon makes of a script's running statistics. test/pytorch/test_batch_norm.py tests the freezing itself. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { requireSignedFacts } from '../../../../src/daemon/learner/compare-stated-facts.ts'
import { startTrainer, type Trainer } from '../../../../src/model/trainer/trainer.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { quoted } from '../../client/scripts.ts'
import { withPython } from '../../model/trainer/line-trainer.ts'

/** A loop's body that changes the variance only in round 1. */
const freezingBody = 'model["w"][0] += 1; model["norm.running_var"][0] += swarm.round == 1'

function commandOf(freeze: string, body: string): string {
  const program = `
import medoid
model = {"w": [0.0], "norm.running_var": [1.0]}
with medoid.join(model, facts={"medoid.freeze_batch_norm": ${freeze}}) as swarm:
    while swarm.receive():
        ${body}
        swarm.send()`
  return `python3 -c ${quoted(program)}`
}

async function start(t: TestContext, freeze: 'None' | 'True' | '1', body = freezingBody) {
  const { signal } = new AbortController()
  const trainer = await startTrainer({ command: commandOf(freeze, body), log: silentLog, signal })
  t.after(() => trainer.abort())
  return trainer
}

function join(member: Trainer, { facts }: Trainer): Promise<void> {
  const scriptModel = { buffers: 1, frozen: 'none', ...(facts && { facts }) }
  return requireSignedFacts({ ...newSwarm([]).settings, scriptModel }, member, silentLog, async () => {})
}

test('a member is refused unless it freezes as the founder does', withPython, async (t) => {
  const scripts = [await start(t, 'None'), await start(t, 'True'), await start(t, '1')]
  for (const founder of scripts)
    for (const member of scripts)
      if (member === founder) await join(member, founder)
      else await assert.rejects(join(member, founder), /DAEMON_OTHER_FREEZE/)
})

test('the trainer knows whether its last round has changed statistics', withPython, async (t) => {
  const trainer = await start(t, 'None')
  await trainer.gradient({ step: 1 })
  assert.equal(trainer.movesStatistics, true)
  await trainer.gradient({ step: 2 })
  assert.equal(trainer.movesStatistics, false)
})
