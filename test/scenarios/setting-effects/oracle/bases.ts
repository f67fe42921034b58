/** The tiny scenarios in which the oracle changes one value at a time. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import sharp from 'sharp'
import { planOfArm, resolveArm } from '../../../../src/lab/scenarios/resolve-arm.ts'
import { checkScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { mergeSections, type Section } from '../../../../src/lab/scenarios/sweep.ts'
import { parseProtocol } from '../../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

export interface Base {
  readonly name: string
  readonly settings: Section
}

const quadratic: Section = {
  edition: 3,
  n: 6,
  f: 1,
  attack: 'gaussian',
  outsideProof: true,
  task: { data: 'quadratic', dimension: 12 },
  training: { steps: 4, learningRate: { rate: 0.1 } },
  evaluation: { everySteps: 2 },
}

/** Returns the quadratic task under a protocol, with the first rule and bound that the protocol accepts. */
export function underProtocol(protocol: string): Base {
  const variants = [{}, { agreement: { rule: 'multikrum' } }, { f: 0, byzantine: 1 }].map((variant) =>
    mergeSections(mergeSections(quadratic, { agreement: { protocol } }), variant),
  )
  const settings = variants.find((variant) => {
    const [arm] = checkScenario({ defaults: 'plain', name: protocol, ...variant }).arms
    return (
      arm && parseProtocol(protocol).assess(planOfArm(resolveArm(arm.settings))).standing !== 'impossible'
    )
  })
  if (settings === undefined) throw new Error(`${protocol} accepts no base of the oracle`)
  return { name: protocol, settings }
}

/**
 * Whether a value changes a run also depends on the numbers: a median of an odd count has no two middles, and a
 * deadline needs a late member. So a trial that shows nothing is repeated with each of these changes.
 */
export const harsherVariants: readonly Section[] = [
  { n: 10, f: 2, byzantine: 2, task: { noise: 1 }, network: { jitterMs: 1500 }, training: { steps: 8 } },
  {
    n: 9,
    f: 1,
    byzantine: 2,
    task: { apart: 300, noise: 30 },
    network: { loss: 0.2 },
    training: { steps: 24 },
  },
  { n: 12, f: 1, workMs: 100, slow: [{ members: [1, 7], workMs: 3000 }], training: { steps: 8 } },
]

/** The default protocol as `medoid init` sets it up. */
export function withDefences({ name, settings }: Base): Base {
  const agreement = { rule: 'lenient>clamp', commitReveal: 'auto', serverOptimiser: 'auto' }
  return { name: `${name} with defences`, settings: mergeSections(settings, { agreement }) }
}

/**
 * A robust rule may drop a poisoner in every round, whatever its parameters are. With balanced batches, a member that has
 * enough samples of only one class sends zeros.
 */
export function withoutDefence({ name, settings }: Base): Base {
  const agreement = { rule: 'average', modelRule: 'average' }
  return {
    name,
    settings: mergeSections(settings, { f: 0, byzantine: 1, agreement, training: { batches: 'uniform' } }),
  }
}

/** Bulyan needs seven members. The attacker splits the honest ones, so that each exchange matters. */
export function withSplittingAttacker({ name, settings }: Base): Base {
  return { name, settings: { ...settings, n: 7, attack: 'equivocate:scale=0.9' } }
}

/** One member needs longer than the deadline, so the settings of waiting matter. */
export function withStraggler({ name, settings }: Base): Base {
  return {
    name: `${name} with a straggler`,
    settings: mergeSections(settings, { workMs: 100, slow: [{ members: [1], workMs: 3000 }] }),
  }
}

const onData = (name: string, protocol: string, settings: Section): Base => ({
  name: `${protocol} on ${name}`,
  settings: mergeSections(
    {
      edition: 3,
      n: 4,
      f: 1,
      attack: 'gaussian',
      outsideProof: true,
      agreement: { protocol },
      training: { steps: 3, batch: 4, learningRate: { rate: 0.1 } },
      evaluation: { everySteps: 2, members: 1 },
    },
    settings,
  ),
})

/** Returns a base for each kind of data. `writeData` fills `folder`. */
export function dataBases(folder: string): Base[] {
  const table = { model: 'table:hidden=4,layers=1', data: { kind: 'table' } }
  const rows = { ...table, task: { data: join(folder, 'rows.csv') } }
  const sites = [0, 1, 2, 3].map((site) => join(folder, `site-${site}.csv`))
  return [
    onData('a table', 'learn', rows),
    onData('a table', 'local-steps:local=2', rows),
    onData('tables of sites', 'learn', { ...table, task: { datasets: sites } }),
    onData('a private table', 'local-steps:local=2', {
      ...rows,
      privacy: { epsilon: 8 },
      data: { kind: 'table', classes: ['no', 'yes'], scales: { age: [50, 20] } },
    }),
    onData('a table', 'draco', { ...rows, n: 3 }),
    onData('images', 'learn', {
      model: 'mlp:hidden=2',
      task: { data: join(folder, 'images') },
      data: { height: 4, width: 4 },
    }),
    onData('text', 'learn', {
      model: 'gpt:layers=1,width=4,heads=1',
      task: { data: join(folder, 'text.txt') },
      data: { kind: 'text', window: 4 },
    }),
    onData('MNIST', 'learn', { model: 'mlp:hidden=2' }),
  ]
}

export async function writeData(folder: string): Promise<void> {
  const random = seededRandom(1, 'oracle')
  const pick = (values: readonly string[]) => values[random.below(values.length)]
  const tableOf = (length: number) => {
    const rows = Array.from({ length }, () =>
      [20 + random.below(60), random.below(12), pick(['a', 'A', 'b']), pick(['no', 'no', 'yes'])].join(),
    )
    return `age,stage,ward,label\n${rows.join('\n')}\n`
  }
  await writeFile(join(folder, 'rows.csv'), tableOf(300))
  for (const site of [0, 1, 2, 3]) await writeFile(join(folder, `site-${site}.csv`), tableOf(100))
  const words = Array.from({ length: 600 }, () =>
    pick(['sea', 'Salt', 'année', 'wind', 'quay', 'fjord', 'zephyr']),
  )
  await writeFile(join(folder, 'text.txt'), words.join(' '))
  for (let i = 0; i < 60; i++) {
    const classFolder = join(folder, 'images', i % 3 === 0 ? 'yes' : 'no')
    await mkdir(classFolder, { recursive: true })
    const raw = { width: 6, height: 6, channels: 3 } as const
    await sharp(random.bytes(108), { raw }).toFile(join(classFolder, `${i}.png`))
  }
}
