import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { sharesHonestView, withHonestView } from '../../../src/daemon/learner/honest-view.ts'
import { simulate } from '../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../src/messaging/wrap-mesh.ts'
import { scratchFor } from '../../harness/scratch.ts'

test("an attacker's own rule gets its first forged gradient, and its honest model", async () => {
  const sent: string[] = []
  const [own] = simulate({ n: 1, seed: 1, describe: () => () => undefined }).meshes
  const mesh = withHonestView(
    wrapMesh(own as Mesh, {
      publish: async ({ phase }, payload, options) => void sent.push(`${phase} ${payload} to ${options?.to}`),
    }),
  )

  for (const phase of ['gradient', 'model'])
    for (const [value, recipient] of [mesh.self, 'a', 'b'].entries())
      await mesh.publish({ step: 1, phase, kind: 'value', round: 0 }, Uint8Array.of(value), {
        to: [recipient],
      })

  assert.deepEqual(sent, [
    'gradient 1 to p000,a',
    'gradient 2 to b',
    'model 0 to p000',
    'model 1 to a',
    'model 2 to b',
  ])
})

test('only an attacker that forges a large model shares the honest view', (t) => {
  const scratch = scratchFor(t)
  assert.equal(sharesHonestView(parseAttack('ipm'), scratch), true)
  assert.equal(sharesHonestView(parseAttack('ipm'), undefined), false)
  for (const attack of ['silent', 'garbage'])
    assert.equal(sharesHonestView(parseAttack(attack), scratch), false)
})
