// Each round moves one weight halfway to this member's target. `config.fault` makes member 4 misbehave in round 2.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import * as medoid from '../../../src/client.ts'

const fault = medoid.config.get('fault', 'go on')
const scale = medoid.config.get('scale', 1)
const pids = medoid.config.get('pids', '')
if (pids) appendFileSync(pids, `${process.pid}\n`)
const target = scale * (medoid.dataset ? Number(readFileSync(medoid.dataset, 'utf8')) : medoid.member)
const w = Float32Array.of(existsSync('checkpoint') ? 1000 : 8 * medoid.seed() * medoid.member)

const evaluate = () => ({ samples: 10, loss: Math.abs(w[0] - target), weight: w[0], site: medoid.member })
const swarm = await medoid.join({ w }, fault === 'blind' ? {} : { evaluate })
while (await swarm.receive()) {
  w[0] += (target - w[0]) / 2
  if (medoid.member === 4 && swarm.round === 2) {
    console.log(`about to ${fault}`)
    if (fault === 'crash') throw new Error('no such column')
    if (fault === 'hang') await new Promise(() => setInterval(() => {}, 1000))
    if (fault === 'diverge') w[0] = Number.NaN
    if (fault === 'leave') break
  }
  await swarm.send({ samples: 10, accuracy: 1 })
}
if (fault === 'leave') await swarm.leave()
writeFileSync('checkpoint', `${w}`)
