/** Five sites classify texts by logistic regression under `init --script --learn`. Each site has its own words. */
import type { Attack } from '../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { simulationOptions } from '../../../src/lab/runs/simulation-options.ts'
import { type Learner, wrapLearner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import type { Protocol } from '../../../src/protocols/protocol.ts'
import type { LearnRule } from '../../../src/settings/choices.ts'
import { newSwarm, withFlagDefaults } from '../../../src/settings/init/new-swarm.ts'
import { chooseTables } from '../../../src/settings/swarm-file/choose-tables.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { seededRandom } from '../../../src/util/prng.ts'

const sites = [0, 1, 2, 3, 4]
const wordsPerSite = 40
const bias = sites.length * wordsPerSite
const layout = [{ name: 'words', start: 0, end: bias }]

interface Text {
  readonly label: number
  /** The words, and the bias. */
  readonly rows: readonly number[]
}

interface Trial {
  readonly set?: readonly string[]
  /** The last site's attack. */
  readonly attack?: Attack
  readonly seed?: number
  /** The vocabulary of each site. @default one of its own */
  readonly vocabularies?: readonly number[]
  /** Values after the bias stay unused. They make the model large enough for quantised gradients. @default none */
  readonly dimension?: number
}

/** Nine words in ten have the parity of the label. */
function drawTexts(vocabulary: number, seed: number, purpose: string): Text[] {
  const random = seededRandom(seed, purpose)
  return Array.from({ length: 200 }, () => {
    const label = random.below(2)
    const word = () =>
      vocabulary * wordsPerSite +
      2 * random.below(wordsPerSite / 2) +
      (random.below(10) > 0 ? label : 1 - label)
    return { label, rows: [...Array.from({ length: 7 }, word), bias] }
  })
}

const logit = (model: Float32Array, { rows }: Text) =>
  rows.reduce((sum, row) => sum + (model[row] as number), 0)

/** Like a script, it returns the change of an epoch as its gradient. */
function learnerOf(texts: readonly Text[], dimension: number): Learner {
  const inner = quadraticLearner({
    center: new Float32Array(dimension),
    schedule: { kind: 'constant', rate: 1 },
  })
  return wrapLearner(inner, {
    async gradient() {
      const before = await inner.parameters()
      const model = before.slice()
      for (const text of texts) {
        const step = 0.02 * (text.label - 1 / (1 + Math.exp(-logit(model, text))))
        for (const row of text.rows) model[row] = (model[row] as number) + step
      }
      return before.map((value, row) => value - (model[row] as number))
    },
  })
}

/** Returns the model, its test accuracy at the honest sites, and the tensors that each site has reported as held. */
export async function learnWords(
  learn: LearnRule,
  { set = [], attack, seed = 1, vocabularies = sites, dimension = bias + 1 }: Trial = {},
) {
  const assignments = ['n=5', `model=${dimension}`, 'training.steps=12', `seed=${seed}`, ...set]
  const written = newSwarm(withFlagDefaults(assignments, { learn, script: true }))
  const lookupTables = chooseTables(written, { layout, tables: ['words'] })
  const swarm = resolveSwarm({ defaults: 'plain', ...written.settings, lookupTables })
  const textsOf = (site: number, use: string) =>
    drawTexts(vocabularies[site] as number, seed, `${use} ${site}`)

  const held: string[] = []
  const heldTensors = { layout, onHeld: (names: string[]) => held.push(...names) }
  const protocol: Protocol = {
    ...swarm.protocol,
    run: (mesh, learner, options) => swarm.protocol.run(mesh, learner, { ...options, heldTensors }),
  }
  const { models } = await runSimulatedSwarm({
    ...simulationOptions({ ...swarm, protocol }),
    learner: (site) => learnerOf(textsOf(site, 'training'), dimension),
    ...(attack && { attacks: new Map([[sites.length - 1, attack]]) }),
  })

  const hits = [...models].flatMap(([site, model]) =>
    textsOf(site, 'test').map((text) => Number(logit(model, text) > 0) === text.label),
  )
  return { accuracy: hits.filter(Boolean).length / hits.length, held, model: models.get(0) as Float32Array }
}
