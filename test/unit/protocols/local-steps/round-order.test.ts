import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../src/messaging/wrap-mesh.ts'
import { wrapLearner } from '../../../../src/model/learner.ts'
import type { RoundSaver } from '../../../../src/protocols/round-saver.ts'
import type { Attacker } from '../protocol-swarm.ts'
import { runCommitted } from './commitments/committed-swarm.ts'

const unobserved: Attacker = { mesh: (same) => same, learner: (same) => same }

/** Returns what the only honest member does in round 1. The others run the same code unobserved. */
async function firstRound(commitReveal: boolean): Promise<string[]> {
  const events: string[] = []
  let clock: Mesh['clock'] | undefined
  const write = (event: string) => (clock ?? assert.fail()).sleep(1).then(() => void events.push(event))
  const saver: RoundSaver = {
    beginRound: () => write('begin'),
    store: (messages) => write(`save ${messages.map(({ tag }) => tag.kind).join(' and ')}`),
    endExchange: () => write('end'),
  }
  await runCommitted(
    {
      ...{ n: 4, f: 1, steps: 2, honestOptions: { saver } },
      attackers: new Map([1, 2, 3].map((member) => [member, unobserved])),
      honestLearner: (learner) =>
        wrapLearner(learner, {
          takeSteps: async () => void events.push('train'),
          load: (model) => learner.load(model).then(() => void events.push('load')),
        }),
      honestMesh(mesh) {
        clock = mesh.clock
        return wrapMesh(mesh, {
          publish(tag, payload, options) {
            events.push(tag.kind)
            return mesh.publish(tag, payload, options)
          },
        })
      },
      isEnough: () => true,
    },
    1000,
    commitReveal,
  )
  return events
}

test('a member saves its update before it signs anything, and its positions before its model changes', async () => {
  assert.deepEqual(await firstRound(true), [
    ...['begin', 'train', 'save commit and update'],
    ...['commit', 'close', 'update', 'end', 'load'],
  ])
  assert.deepEqual(await firstRound(false), ['begin', 'train', 'save update', 'update', 'end', 'load'])
})
