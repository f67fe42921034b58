// A site whose second round lasts until the file `go-on` exists.
import { existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import * as medoid from '../../../src/client.ts'

const model = { weight: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  while (swarm.round > 1 && !existsSync('go-on')) await setTimeout(100)
  model.weight[0] += 1
  await swarm.send({ samples: 10 })
}
