/** A training script that costs almost nothing: it pulls its weights towards a target, and adds noise. */
import * as medoid from '../../src/client.ts'
import { seededRandom } from '../../src/util/prng.ts'

const weights = new Float32Array(Number(process.argv[2]))
const random = seededRandom(medoid.member, 'noise')

const swarm = await medoid.join({ weights }, { evaluate: () => ({ loss: 1, samples: 100 }) })
while (await swarm.receive()) {
  weights.set(weights.map((x, k) => x + 0.2 * (Math.sin(k) - x) + 0.1 * random.normal()))
  await swarm.send({ samples: 100 })
}
