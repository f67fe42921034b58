/** What the daemon makes of a script's running statistics. test/pytorch/test_batch_norm.py tests the freezing itself. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { requireSignedFacts } from '../../../../src/daemon/learner/compare-stated-facts.ts'
import { batchNormAdvice, needsFrozenBatchNorm } from '../../../../src/lab/rehearsal/batch-norm.ts'
import { startTrainer, type Trainer } from '../../../../src/model/trainer/trainer.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { quoted, startScript } from '../../client/scripts.ts'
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

test('advice is given only with f > 0, if the last round has changed statistics', withPython, async (t) => {
  const trainer = await start(t, 'None')
  await trainer.gradient({ step: 1 })
  assert.ok(needsFrozenBatchNorm(1, [trainer]))
  assert.ok(!needsFrozenBatchNorm(0, [trainer]))
  await trainer.gradient({ step: 2 })
  assert.ok(!needsFrozenBatchNorm(1, [trainer]))
})

test("the advice names the balanced loss in the script's language", () => {
  assert.match(batchNormAdvice('node train.mjs'), /medoid\.balancedLoss/)
  assert.match(batchNormAdvice('python train.py'), /medoid\.balanced_loss/)
})

const variance = 'model["norm.running_var"][0]'

for (const [does, body, warnings] of [
  ['measures', `model["w"][0] += not swarm.is_measuring; ${variance} += 1`, []],
  ['has frozen statistics', 'model["w"][0] += 1', []],
  ['trains on', `model["w"][0] += 1; ${variance} += 1`, ['MODEL_TRAINER_NOT_MEASURED']],
  [
    'leaves',
    `model["w"][0] += 1; ${variance} += 1\n        if swarm.round == 2: break`,
    ['MODEL_TRAINER_NOT_MEASURED'],
  ],
] as const)
  test(
    `a script that ${does} in the measuring round gets ${warnings.length} warnings`,
    withPython,
    async (t) => {
      const trainer = await start(t, 'None', body)
      await trainer.gradient({ step: 1 })
      await trainer.gradient({ step: 2, isMeasuring: true })

      assert.deepEqual(
        trainer.warnings.all.map(({ code }) => code),
        warnings,
      )
      assert.ok(!trainer.hasSkipped)
    },
  )

for (const [client, report, remedy] of [
  ['knows no measuring round', '{}', /Upgrade the script's medoid package/],
  ['gives a reason', '{"measured": False, "notMeasured": "Train more."}', /fit the model\. Train more\. See/],
  ['gives no reason', '{"measured": False}', /While swarm\.is_measuring is true/],
] as const)
  test(`the warning has a remedy for a client that ${client}`, withPython, async (t) => {
    const body = `medoid._measuring_outcome.Outcome.report = lambda _: ${report}; model["w"][0] += 1; ${variance} += 1`
    const trainer = await start(t, 'None', body)
    await trainer.gradient({ step: 1, isMeasuring: true })

    assert.match(trainer.warnings.all.map(({ message }) => message).join(), remedy)
  })

test(
  'a script that restarts in the measuring round does not take its weights for constants',
  withPython,
  async (t) => {
    const trainer = await start(t, 'None', `${variance} += swarm.is_measuring`)
    await trainer.load(Float32Array.of(5, 2))
    await trainer.gradient({ step: 9, isMeasuring: true })
    await trainer.finish()

    assert.deepEqual(trainer.warnings.all, [])
  },
)

test('a script that freezes and diverges is told of the lower learning rate', withPython, async (t) => {
  const { train } = await startScript(t, commandOf('True', 'model["w"][0] = float("nan")'))

  await assert.rejects(train([0, 1]), /frozen, .* a tenth of the learning rate/)
})
