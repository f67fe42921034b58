/**
 * El-Mhamdi et al., "Collaborative Learning in the Jungle", NeurIPS 2021: both forms of LEARN on real daemons.
 *
 * Nobody has a deadline. Round t uses a batch of t samples, and halves the spread of gradients ceil(log2 t) times. MDA
 * continues with the first n - f vectors. RB-TM takes the trimmed mean after a reliable broadcast. One daemon sends -10
 * times the honest mean. The model, the data's split and the attack are our choices.
 *
 *     npx node examples/learn-daemons.ts
 *
 * The order of messages differs between runs, and so do the figures. Finished runs in the output folder are reused.
 *
 * Result: Forged vectors reach the rule in all 16 rounds, and honest models end equal. MDA reaches 0.64 (0.63). RB-TM,
 * with four members, reaches only 0.35 (0.32), where the criterion needs 0.4. More rounds hardly help: one simulation
 * of 64 reaches 0.38, against 0.75 without the attack.
 */
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { medoid } from './command.ts'

const out = process.argv[2] ?? 'results/learn-daemons'
const rounds = 16
const needed = { accuracy: 0.4, spread: 0.001, attackedRounds: rounds / 2 }

// `init` chooses the fewest members that tolerate one attacker: seven for MDA, and four for RB-TM.
const forms = {
  MDA: ['--learn', 'mda', '--set', 'synchrony.policy=quorum'],
  'RB-TM': ['--learn', 'median', '--set', 'synchrony.policy=reliable'],
}

const settings = [
  'agreement.profile=proven',
  'agreement.growingBatch=true',
  'training.momentum=0',
  'training.batches=uniform',
  `training.steps=${rounds}`,
  'evaluation.everySteps=0',
  'task.split=dirichlet',
  // Logistic regression.
  'model=table:layers=0',
]

/** The parts of a rehearsal's report that this example reads. */
interface Report {
  readonly spread: number | null
  readonly peers: readonly {
    readonly honest: boolean
    readonly accuracy: number | null
    readonly attackCounts?: { readonly forged: number; readonly reachedRule?: number }
  }[]
}

async function rehearse(folder: string, form: readonly string[], seed: number): Promise<Report> {
  const report = join(folder, 'report.json')
  if (!existsSync(report)) {
    await mkdir(folder, { recursive: true })
    await rm(join(folder, 'swarm.yaml'), { force: true })
    const set = [...settings, `seed=${seed}`].flatMap((setting) => ['--set', setting])
    await medoid(folder, 'init', 'swarm.yaml', ...form, ...set)

    const output = ['--no-baseline', '--no-own', '--no-page', '--report', 'report.json']
    await medoid(folder, 'rehearse', '--swarm', 'swarm.yaml', '--attack', 'ipm', '--threads', '1', ...output)
  }
  return JSON.parse(await readFile(report, 'utf8'))
}

function figuresOf({ peers, spread }: Report): typeof needed {
  const { forged = 0, reachedRule = 0 } = peers.find(({ honest }) => !honest)?.attackCounts ?? {}
  return {
    accuracy: Math.min(...peers.filter(({ honest }) => honest).map(({ accuracy }) => accuracy ?? 0)),
    spread: spread ?? Number.POSITIVE_INFINITY,
    // At least this many updates were both forged and in time.
    attackedRounds: Math.max(0, forged + reachedRule - rounds),
  }
}

const printRow = (...cells: string[]) =>
  console.log(
    cells
      .map((cell) => cell.padEnd(18))
      .join('')
      .trimEnd(),
  )
printRow('run', 'lowest accuracy', 'honest spread', 'rounds in which the rule got a forgery')
printRow(
  'needed',
  `at least ${needed.accuracy}`,
  `at most ${needed.spread}`,
  `at least ${needed.attackedRounds}`,
)

const runs = []
for (const seed of [1, 2, 3])
  for (const [name, form] of Object.entries(forms)) {
    const run = figuresOf(await rehearse(join(out, `${name}-${seed}`), form, seed))
    printRow(
      `${name}, seed ${seed}`,
      run.accuracy.toFixed(3),
      run.spread.toExponential(1),
      `${run.attackedRounds} of ${rounds}`,
    )
    runs.push(run)
  }

const isTested = runs.every(({ attackedRounds }) => attackedRounds >= needed.attackedRounds)
const isMet = runs.every(({ accuracy, spread }) => accuracy >= needed.accuracy && spread <= needed.spread)
const verdict = isMet ? 'supports' : 'does not support'
console.log(
  `\nThis run ${isTested ? verdict : 'cannot test'} the claim that asynchronous peers learn one model despite an attacker.`,
)
