// A script that saves its model. Its argument maps places in the script to the names of files.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import * as medoid from '../../../src/client.ts'

const files = JSON.parse(process.argv[2])
const model = { weight: new Float32Array(9) }

function reach(place) {
  for (const file of files[place] ?? []) {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, file.endsWith('.json') ? JSON.stringify([...model.weight]) : model.weight)
  }
  return {}
}

const swarm = await medoid.join(model, { evaluate: () => reach('evaluate') })
while (await swarm.receive()) {
  reach('received')
  model.weight.set(model.weight.map((value, i) => value + Math.sin(i + 1)))
  reach(`round ${swarm.round}`)
  await swarm.send()
  reach('sent')
}
reach('after')
