/** The five sites of examples/vessels. One Python process trains all of them, because PyTorch starts slowly. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Learner } from '../../src/model/learner.ts'
import { labelledSchema } from '../../src/model/trainer/script-labels.ts'
import { armOf, type Task } from './swarm.ts'

function startPython() {
  const root = join(import.meta.dirname, '../..')
  const child = spawn(process.env.PYTHON ?? 'python3', [join(import.meta.dirname, 'vessel_sites.py')], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, PYTHONPATH: `${root}/python:${root}/examples/vessels` },
  })
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]()
  return async (request: object) => {
    child.stdin.write(`${JSON.stringify(request)}\n`)
    return JSON.parse((await answers.next()).value ?? '')
  }
}
let python: ReturnType<typeof startPython> | undefined

export const vessels: Task = {
  sites: 5,
  mistakes: ['inverted', 'shifted', 'empty', 'units', 'dead'],
  async open(path, run) {
    python ??= startPython()
    const ask = python
    const learners: Learner[] = []
    let [buffers, layout] = [0, []]
    for (const [i, name] of ['drive', 'stare', 'chase', 'hrf', 'les'].entries()) {
      const folder = join(path, name)
      const first = await ask({
        kind: 'open',
        folder,
        seed: run.seed,
        mistake: run.faulty.includes(i) && run.mistake,
      })
      let model = Float32Array.from(first.model)
      buffers = first.buffers
      layout = first.layout
      learners.push({
        dimension: model.length,
        size: () => first.size,
        async gradient() {
          const trained = await ask({ kind: 'train', folder, model: [...model] })
          return model.map((value, k) => value - trained.model[k])
        },
        async apply(direction) {
          model = model.map((value, k) => value - Number(direction[k]))
        },
        parameters: async () => model.slice(),
        load: async (parameters) => model.set(parameters),
        async evaluate({ checksLabels } = {}) {
          const none = { loss: Number.NaN, accuracy: Number.NaN, samples: 0 }
          if (!checksLabels) return none
          return {
            ...none,
            labelChecks: [labelledSchema.parse(await ask({ kind: 'evaluate', folder, model: [...model] }))],
          }
        },
        close: async () => {},
      })
    }
    const set = ['n=5', 'agreement.protocol=local-steps:local=1']
    return { ...armOf(set, run, { data: 'quadratic' }), learners, buffers, layout, isScript: true }
  },
}
