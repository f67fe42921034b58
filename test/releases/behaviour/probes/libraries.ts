/** Programs that import medoid, in JavaScript and in Python. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { shapeOf } from '../facts.ts'
import { type Probe, python } from '../site.ts'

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
