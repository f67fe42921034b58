/** Programs that import medoid, in JavaScript and in Python. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { shapeOf } from '../facts.ts'
import { type Probe, python } from '../site.ts'
import { swarmOf } from './words.ts'

/** A program prints `exact` for values that must stay, and `shaped` for those whose fields must. */
function results(output: string) {
  const { exact, shaped } = JSON.parse(output)
  return { ...exact, shapes: shapeOf(shaped) }
}

export const libraryProbes: Record<string, Probe> = {
  library: {
    async run(site) {
      await site.see('library.mjs', results)
    },
  },

  'own-learner': {
    // Learners of one's own came with scripts.
    needs: 'up --trainer',
    async run(site) {
      await site.see('own-learner.mjs', results)
    },
  },

  client: {
    // `medoid/client` came with this flag.
    needs: 'init --learn',
    async run(site) {
      await site.see(`init s.yaml --script --data a ${swarmOf(1, 2, 'seed=7', 'config.gains=[1,2]')}`)
      await site.see('up --swarm s.yaml --data a --no-baseline --trainer "node client.mjs"')
      site.note('client.json', JSON.parse(site.read('client.json')))
      site.seeFiles('a/model.safetensors')
    },
  },

  'python-signatures': {
    needs: 'up --trainer',
    async run(site) {
      const { cwd, env } = site.place
      const PYTHONPATH = join(site.visit.clone, 'python')
      const found = JSON.parse(
        `${execFileSync(python, ['signatures.py'], { cwd, env: { ...env, PYTHONPATH } })}`,
      )
      for (const name of Object.keys(found)) site.note(name, found[name])
    },
  },
}
