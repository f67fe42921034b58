/** No key, model, record, ledger or user's file is lost, or replaced by a worse one. */
import { basename, dirname, join } from 'node:path'
import { rowOf } from '../../../../src/daemon/state/state-files.ts'
import { digestOf, filesUnder, readModel, readStatements, readText } from '../files.ts'
import type { Life } from '../life.ts'
import { type Site, userFiles } from '../site.ts'

/** The things of a site that must stay for good. A result may move to another folder. */
function belongings(site: Site): string[] {
  const fixed = ['.key', 'medoid-key.txt', 'table.csv', 'train.py', 'swarm.yaml', ...userFiles]
  return filesUnder(site.home).flatMap((path) => {
    const [file, name] = [site.file(path), basename(path)]
    if (/\.tmp$|\.unfinished-/.test(dirname(path))) return []
    if (name.startsWith('remark-')) return [name]
    if (fixed.some((end) => path.endsWith(end))) return [`${path} (${digestOf(readText(file)).slice(0, 8)})`]
    // The head of a ledger may change until the first payment.
    if (name.endsWith('.ledger') && readText(file).includes('"charged"'))
      return readText(file)
        .split('\n')
        .slice(0, -1)
        .map((line, i) => `line ${i + 1} of ${path}: ${line}`)
    if (name === 'record.json')
      return readStatements(file).map(({ signer, swarm }) => `the statement of ${signer} on ${swarm}`)
    if (name === 'own.safetensors') return [`the own model of ${readModel(file)?.swarm}`]
    const model = name === 'model.safetensors' ? readModel(file) : undefined
    if (model === undefined) return []
    const isSigned = readStatements(join(dirname(file), 'record.json')).some(
      ({ swarm }) => swarm === model.swarm,
    )
    return isSigned ? [`the final model of round ${model.step} (${model.weights.slice(0, 8)})`] : []
  })
}

export function checkNothingLost(life: Life): void {
  for (const site of life.sites) {
    const now = belongings(site)
    const lost = site.seen.belongings.filter((thing) => !now.includes(thing))
    life.expect(lost.length === 0, 'nothing is lost', `${site.name}: ${lost.join(', ')}`)
    const step = site.model?.step ?? 0
    life.expect(
      step >= site.seen.step,
      'no older model replaces a newer',
      `${site.name}: round ${step} after ${site.seen.step}`,
    )
    site.seen = { belongings: now, step }
    const unknown = filesUnder(site.state()).filter(
      (path) =>
        ![...userFiles, 'report.json'].includes(path) && !rowOf(site.state(), path.replace(/\/.*/, '')),
    )
    life.expect(
      site.isRunning || unknown.length === 0,
      'the table of the state directory has every file',
      `${unknown}`,
    )
    if (life.has('local')) checkLocalTensors(life, site)
  }
}

/** The head counts its trainings. A restart may lose those since the last save. Only the state directory has them. */
function checkLocalTensors(life: Life, site: Site): void {
  const unsaved = (life.setup.saveEverySteps ?? 2) - 1
  const events = site.events('trained')
  const isKept = events.every(({ head = 0, start }, i) => {
    const before = events[i - 1]
    if (before === undefined || site.losses.some((loss) => before.start < loss && loss <= start)) return true
    return head >= (before.head ?? 0) - unsaved
  })
  life.expect(isKept, 'local tensors keep their training', `${site.name}: ${events.map(({ head }) => head)}`)
}
