// The script of contract.test.ts for medoid/client. contract.py does the same with the Python client.
import * as medoid from '../../../src/client.ts'

const wishes = JSON.parse(process.argv[2])
const model = {
  weight: Float32Array.of(1, 2),
  'norm.running_var': Float32Array.of(3),
  head: Float64Array.of(0.1),
  ...(wishes.prunes && { pruned: new Float32Array(8).fill(1) }),
}
const tell = (event, ...values) => console.log(event, JSON.stringify(values))
const measure = (loss) => () => ({ samples: 5, loss, first: model.weight[0], ...wishes.metrics?.shift() })

if (wishes.reads)
  tell('settings', medoid.config.get('lr', 0.5), medoid.config.get('absent', 7), medoid.seed())
if (wishes.imports) await import(wishes.imports)
for (const { counts, logits } of wishes.balances ?? []) {
  const { weights, offsets, probabilities } = medoid.balancedLoss(counts)
  tell('balanced', weights, offsets, probabilities(logits))
}
if (wishes.features) {
  const { mean, std } = await medoid.commonStatistics(wishes.features, wishes.columns)
  tell('statistics', mean, std)
}
tell('partition', medoid.partition, medoid.members)
tell('member', medoid.member, medoid.name, medoid.phase, medoid.dataset ?? null)

const swarm = await medoid.join(model, {
  evaluate: measure(0.25),
  validate: wishes.validates ? measure(0.75) : undefined,
  facts: wishes.facts,
  local: wishes.local,
  tables: wishes.tables,
  privateRecords: wishes.privateRecords,
  exact: wishes.exact,
  stableNames: wishes.stableNames,
})
tell('joined')
try {
  while (await swarm.receive()) {
    tell('round', swarm.round, swarm.rounds, swarm.steps, model.head[0])
    if (swarm.round === wishes.breaksAt) break
    if (swarm.round === wishes.stopsAt) swarm.stop()
    if (swarm.round === wishes.failsAt) throw new TypeError('the data are gone')
    if (swarm.round === wishes.skipsSendAt) continue
    for (const values of Object.values(model)) values.set(values.map((value) => value + 1))
    model.pruned?.fill(0)
    const odd = wishes.oddMetrics && { f1: [0.5, 0.75], auc: Number.NaN, note: 'text', accuracy: [0.5] }
    await swarm.send({ samples: 8, loss: 0.123456, ...odd })
    tell('sent')
  }
} catch (error) {
  if (error.code?.startsWith('DAEMON_')) tell('aborted', error.code)
  throw error
}
await swarm.leave()
tell('final', ...Object.values(model).flatMap((values) => [...values]))
if (wishes.changesFinal) model.weight[0] += 1
