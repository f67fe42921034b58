/** Disturbances that must not end a process or slow a swarm for long. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { updateWindow } from '../../src/protocols/local-steps/updates/positions.ts'
import { systemError } from '../virtual/process.ts'
import { simulateDaemons } from '../virtual/swarm.ts'

test('a member whose connections are reset for 13 seconds takes part again', (t) =>
  simulateDaemons(1, async (swarm) => {
    const { mock } = t.mock.method(swarm.network, 'connect')
    await swarm.gather()
    await swarm.until(() => swarm.machines.every(({ step }) => step >= 2))
    for (const machine of swarm.machines) machine.gradientMs = 250
    const victim = swarm.at(2)
    for (let ms = 0; ms < 13_000; ms += await setTimeout(10, 10))
      for (const { result: socket } of mock.calls)
        if ([socket, socket?.other].some((end) => end?.remoteAddress === victim.ip))
          socket?.fail('ECONNRESET')
    assert.ok(swarm.at(0).step > victim.step + updateWindow, 'the others are ahead by more than the window')
    await swarm.learnTogether(swarm.machines, 10_000)
  }))

test('without waitForSlow, an attacker that is always a minute late costs little more than a transfer', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ synchrony: { waitForSlow: false } }, 'delay:ms=60000')
    await swarm.until(() => swarm.at(0).step >= 2)
    await swarm.until(() => swarm.at(0).step >= 4, 42_000)
  }))

test('without waitForSlow and commitments, an attacker that is always 9 s late does not cost 9 s in each step', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather(
      { synchrony: { waitForSlow: false }, agreement: { commitReveal: false } },
      'delay:ms=9000',
    )
    await swarm.until(() => swarm.at(0).step >= 10)
    await swarm.until(() => swarm.at(0).step >= 20, 9_000)
  }))

test('with the defaults, the rounds wait for such an attacker as for a slow site, and a warning names it', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({}, 'delay:ms=35000')
    await swarm.until(() => swarm.at(0).step >= 3)
    assert.match(swarm.at(0).life.log, new RegExp(`PEER_SLOW_MEMBER.*${swarm.at(-1).id}`))
  }))

test('with the default deadline, a server does not wait 9 s in each step for a late worker', () =>
  simulateDaemons(1, async (swarm) => {
    const agreement = { protocol: 'aggregathor', rule: 'trmean' }
    await swarm.gather({ agreement }, 'delay:ms=9000')
    await swarm.until(() => swarm.at(0).step >= 10)
    await swarm.until(() => swarm.at(0).step >= 20, 9_000)
  }))

test('a peer trains on while its disk has no room for the model, and saves the result when there is room', () =>
  simulateDaemons(1, async (swarm) => {
    await swarm.gather({ n: 1, f: 0, saveEverySteps: 5, training: { steps: 20 } })
    const machine = swarm.at(0)
    machine.disk.beforeOperation = (operation, name) => {
      if (operation === 'write' && name.includes('.safetensors')) throw systemError('ENOSPC', name)
    }
    await setTimeout(60_000)
    assert.deepEqual([machine.status?.step, machine.life.outcome], [20, undefined])
    assert.match(machine.life.log, /DAEMON_MODEL_NOT_SAVED/)
    machine.disk.beforeOperation = () => {}
    await swarm.finish()
  }))
