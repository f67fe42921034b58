import assert from 'node:assert/strict'
import { forgingScript } from '../../../src/attack/forging-script.ts'
import { runScript } from '../../../src/attack/script.ts'
import { reverseMean } from '../../../src/attack/simple-attacks.ts'
import { seeded } from '../lab/simulator/seeded.ts'
import { note, receive, swarm } from '../lab/simulator/small-swarm.ts'
import { plainAverage } from './helpers.ts'

seeded('attackers that forge vectors follow the protocol in everything else', async ({ seed, watch }) => {
  const { clock, meshes } = watch(swarm({ n: 3, seed }))
  const [alice, bob, raw] = meshes
  assert.ok(alice && bob && raw)
  const over = new AbortController()
  const { signal } = over
  const script = forgingScript({ forge: () => reverseMean(3), rushMs: 500, aggregateOf: () => plainAverage })
  const { meshes: moved, done } = runScript(script, [raw], { colluders: new Set([raw.self]), signal })
  const [attacker] = moved
  const word = { ...note(1), kind: 'word' }
  const vector = (x: number) => new Uint8Array(Float32Array.of(x).buffer)
  await alice.publish(note(1), vector(1))
  await bob.publish(note(1), vector(2))
  await attacker?.publish(note(1), vector(7))
  await attacker?.publish(word, new TextEncoder().encode('ready'))
  const [words, vectors] = await clock.until(
    Promise.all([receive(alice, word, 1), receive(alice, note(1), 3)]),
  )
  over.abort()
  await done
  assert.equal(new TextDecoder().decode(words[0]?.payload), 'ready')
  const lie = vectors.find(({ from }) => from === raw.self)?.payload.slice()
  assert.deepEqual([...new Float32Array(lie?.buffer ?? new ArrayBuffer(0))], [-4.5])
})
