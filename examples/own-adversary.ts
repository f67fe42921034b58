/**
 * An adversary script of your own, in a scenario and at a daemon. docs/guides/attacks.md explains such scripts.
 *
 *     npx node examples/own-adversary.ts [directory for results]
 *     medoid up --join MULTIADDR --attack ./examples/own-adversary.ts
 */
import { defineScenario, runScenario } from 'medoid/lab'
import { ownAdversary, type Script } from 'medoid/protocol'

/** Asks for float32 vectors also under the default protocol, whose messages are quantised. */
export const decoded = true

/** The attackers follow the protocol for this many steps. */
const honestSteps = 3

/**
 * Afterwards each sends five times its vector to a third of the honest members, the opposite to another third, and
 * nothing to the rest.
 */
export const script: Script = async ({ honest, intents }) => {
  const third = Math.ceil(honest.length / 3)
  const groups = [honest.slice(0, third), honest.slice(third, 2 * third)]
  for await (const { attacker, tag, payload, follow } of intents()) {
    if (tag.kind !== 'value' || tag.step <= honestSteps) await follow()
    // Both at once: members forward the first vector, which could arrive before the second.
    else
      await Promise.all(
        groups.map((group, i) => {
          const lie = new Float32Array(payload.slice().buffer).map((x) => (i === 0 ? 5 : -5) * x)
          return attacker.publish(tag, new Uint8Array(lie.buffer), { to: group })
        }),
      )
  }
}

export const scenario = defineScenario({
  name: 'Own adversary',
  about: 'Attackers follow the protocol for three steps, then equivocate or send nothing.',
  defaults: 'plain',
  seed: [1, 2, 3],
  attack: ['none', ownAdversary('two-faced', script, { decoded })],
  task: { data: 'quadratic', dimension: 50, apart: 0.5 },
  training: { steps: 30, momentum: 0, learningRate: { kind: 'inverse', rate: 0.2, decay: 0.05 } },
  evaluation: { everySteps: 1 },
  outsideProof: true,
  arms: [
    { label: 'average', f: 0, byzantine: 2, agreement: { rule: 'average', modelRule: 'average' } },
    { label: 'trimmed mean', agreement: { rule: 'trmean' } },
    { label: 'trimmed mean, RB-TM', agreement: { rule: 'trmean' }, synchrony: { policy: 'reliable' } },
  ],
})

await runScenario(scenario, import.meta.url)
