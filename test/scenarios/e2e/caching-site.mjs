// Keeps its prepared data in the file `config.cache`, and saves a model at its end. The metric `own` is 1 if that cache
// has this member's data.
import { existsSync, linkSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import * as medoid from '../../../src/client.ts'

if (medoid.config.get('refusesModel', false) && existsSync('model')) throw new Error('it would resume')
const table = Array.from({ length: 20 }, (_, i) => [i])
const statistics = medoid.config.get('scales', false) ? await medoid.commonStatistics(table) : undefined

const rows = readFileSync(`${medoid.dataset}/rows`, 'utf8') + (statistics?.mean ?? '')
const cache = medoid.config.get('cache', 'prepared').replace('DATA', medoid.dataset)
const unfinished = `${cache}.${process.pid}`
writeFileSync(unfinished, rows)
try {
  linkSync(unfinished, cache)
} catch {
  // Another member, or an earlier run, was first.
}
rmSync(unfinished)

const own = Number(readFileSync(cache, 'utf8') === rows)
const w = Float32Array.of(0)
const swarm = await medoid.join({ w }, { evaluate: () => ({ samples: 10, loss: 1, own }) })
while (await swarm.receive()) {
  w[0] += 1
  await swarm.send({ samples: 10 })
}
writeFileSync(medoid.config.get('model', 'model'), 'trained')
