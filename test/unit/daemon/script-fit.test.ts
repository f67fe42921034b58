import assert from 'node:assert/strict'
import { test } from 'node:test'
import { foundingModel } from '../../../src/daemon/launch/founding-model.ts'
import type { KnownSwarm } from '../../../src/daemon/membership/find-swarm.ts'
import { checkBeforeStart } from '../../../src/daemon/start/check-settings.ts'
import { checkScriptFit } from '../../../src/daemon/start/script-fit.ts'
import { ScriptWarnings } from '../../../src/model/trainer/script-warnings.ts'
import type { Trainer } from '../../../src/model/trainer/trainer.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import { silentLog } from '../../../src/util/log.ts'

const swarm = newSwarm([])
const trainerWith = (fields: Partial<Trainer>) =>
  ({
    dimension: 2,
    layout: [],
    script: { buffers: 1, frozen: 'none' },
    warnings: new ScriptWarnings(silentLog),
    ...fields,
  }) as Trainer

for (const [protocol, peer, fields, reason] of [
  ['local-steps', 'trains', { script: { buffers: 2, frozen: 'none' } }, /only buffers/],
  ['local-steps', 'evaluates', { trainsLocal: true }, /only evaluates/],
  ['draco', 'trains', { trainsLocal: true }, /the servers of draco/],
  ['btard', 'trains', { trainsLocal: true }, /equal gradients/],
] as const)
  test(`a script is refused: ${reason.source}`, () => {
    const warningsOf = (trainer: Trainer) => {
      const membership = { ...swarm.settings.membership, evaluators: ['evaluates'] }
      const settings = { ...swarm.settings, membership }
      checkScriptFit({ ...swarm, settings, protocol: parseProtocol(protocol) }, peer, trainer)
      return trainer.warnings.all.join()
    }
    assert.throws(() => warningsOf(trainerWith(fields)), { code: 'DAEMON_UNFIT_SCRIPT', message: reason })
    assert.equal(warningsOf(trainerWith({})), '')
  })

test('a founder signs no advisory fact', async () => {
  const classes = { digest: '0'.repeat(64), sketch: [] }
  const trainer = trainerWith({ facts: { classes, label2id: { ...classes, advisory: true } } })
  const { script } = await foundingModel(trainer, newSwarm([]), {})
  assert.deepEqual(script, { ...trainer.script, facts: { classes } })
})

test('no founder makes a site train that has passed --evaluate-only', () => {
  const options = { backend: 'auto', outsideProof: false, evaluateOnly: true, log: silentLog } as const
  const offered = newSwarm([]) as KnownSwarm
  assert.throws(() => checkBeforeStart(offered, 'site', options), { code: 'DAEMON_CANNOT_EVALUATE' })
})
