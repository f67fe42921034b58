// A training script for `medoid/client`. It writes what it has seen to client.json.
import { writeFileSync } from 'node:fs'
import * as medoid from 'medoid/client'

const model = { weight: new Float32Array(1) }
const swarm = await medoid.join(model, { evaluate: () => ({ loss: 9 - model.weight[0], samples: 40 }) })
const rounds = []
while (await swarm.receive()) {
  model.weight[0] += medoid.config.get('gains')[rounds.length]
  rounds.push(`${swarm.round} of ${swarm.rounds}`)
  await swarm.send({ samples: 100 })
}
const { member, members, phase, evaluatesOnly } = medoid
const seen = { member, members, phase, evaluatesOnly, rounds, seed: medoid.seed(), weight: model.weight[0] }
writeFileSync('client.json', JSON.stringify(seen))
