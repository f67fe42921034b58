import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { KnownSwarm } from '../../../../src/daemon/membership/find-swarm.ts'
import { checkOwnLearner } from '../../../../src/daemon/start/check-settings.ts'
import { Trainer } from '../../../../src/model/trainer/trainer.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { silentLog } from '../../../../src/util/log.ts'

const factsOf = (digit: string) => ({ classes: { digest: digit.repeat(64), sketch: [] } })

test('a joiner with another fact opens its host to tell the founder, but not in a dry run', async () => {
  const resolved = resolveSwarm({ defaults: 'plain', n: 2, f: 0, model: 2 })
  const settings = { ...resolved.settings, scriptModel: { facts: factsOf('0') } }
  const swarm = { ...resolved, settings } as unknown as KnownSwarm
  const script = { facts: factsOf('1'), ownStatistics: undefined, watchFacts() {} }
  const learner = Object.setPrototypeOf(script, Trainer.prototype)
  const peer = {
    options: { learner, origin: { kind: 'join', address: '' } },
    identity: { peer: 'joiner' },
    openHost: () => Promise.reject(new Error('opens its host')),
    log: silentLog,
  } as never

  await assert.rejects(checkOwnLearner(peer, swarm, { isDry: false }), /opens its host/)
  await assert.rejects(checkOwnLearner(peer, swarm, { isDry: true }), { code: 'DAEMON_OTHER_FACT' })
})
