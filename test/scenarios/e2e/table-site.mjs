// A site whose one column has the mean 2x and the deviation x, where x is its number. `config` chooses its mistakes.
import { existsSync } from 'node:fs'
import * as medoid from '../../../src/client.ts'

const x = medoid.member
const rows = Array.from({ length: 10 }, (_, i) => [i % 2 === 0 ? x : 3 * x])
const { mean, std } = await medoid.commonStatistics(rows, ['dose'])

const mistake = process.argv[2] ?? medoid.config.get('mistake', 'none')
const vocabulary = new Set(mistake.endsWith('vocabulary') && x === 2 ? 'bac' : 'abc')
const model = { weight: new Float32Array(1) }
const evaluate = () => ({ samples: 10, acc: 0.5, mean: mean[0], std: std[0] })

const swarm = await medoid.join(model, {
  evaluate: mistake === 'no-evaluate' ? undefined : evaluate,
  facts: mistake === 'unsigned-vocabulary' && x === 1 ? {} : { vocabulary },
})
while (await swarm.receive()) {
  if (mistake === 'crash' && !existsSync('corrected')) throw new Error('no such column')
  model.weight[0] += 1
  await swarm.send({ samples: 10 })
}
