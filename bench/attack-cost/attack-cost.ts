/**
 * The bytes that one attacker among five daemons costs the others, with the settings of `medoid init --script --learn mda`.
 *
 *     npx node bench/attack-cost/attack-cost.ts [--parameters 5e5] [--rounds 12] [--set NAME=VALUE] [ATTACK...]
 *
 * An attack is a built-in one, or a file of this folder. Each row also has the simulator's count for the same attack.
 *
 * These notes are on the table of bench/README.md.
 *
 * What a member sends includes the models that the attacker downloads. Whether a proof arrives before the rule is a race, so the benchmark
 * gives simulated members 100 ms or more for each computation, and links of about 10 ms. Where computing takes no time, splits last
 * longer, and the count is higher. So the row of the attacker with four versions
 * varies most between runs. Received bytes include the samples of a forged model,
 * which the simulator does not count.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { quoteWord } from '../../src/util/shell-command.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    parameters: { type: 'string', default: '5e5' },
    rounds: { type: 'string', default: '12' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const usualAttacks = [
  'ipm',
  'garbage',
  'forged-models.ts',
  'early-models.ts',
  'equivocate',
  'rare-equivocation.ts',
  'withhold-gossip:victims=2',
  'malformed-to-two.ts',
  'malformed-and-late.ts',
  'different-models.ts',
  'last-equivocation.ts',
  'expiring-proofs.ts',
]

interface Peer {
  readonly honest: boolean
  readonly bytesIn: number
  readonly bytesOut: number
}

const folder = mkdtempSync(join(tmpdir(), 'medoid-attack-cost-'))
const cli = join(import.meta.dirname, '../../bin/medoid.js')
const medoid = (...words: string[]) =>
  execFileSync(process.execPath, [cli, ...words], { cwd: folder, encoding: 'utf8', stdio: 'pipe' })
const read = (name: string) => readFileSync(join(folder, name), 'utf8')
const perRound = (bytes: number) => bytes / 1e6 / Number(values.rounds)
const site = [process.execPath, join(import.meta.dirname, 'site.ts'), values.parameters]
const trainer = site.map((word) => quoteWord(word)).join(' ')

function rehearse(attack: string): { readonly received: number; readonly sent: number } {
  const flags = attack === 'none' ? [] : ['--attack', attack]
  medoid(
    'rehearse',
    '--swarm',
    'swarm.yaml',
    '--trainer',
    trainer,
    '--no-page',
    '--report',
    'report.json',
    ...flags,
  )

  const honest = (JSON.parse(read('report.json')).peers as Peer[]).filter((peer) => peer.honest)
  return {
    received: perRound(Math.max(...honest.map(({ bytesIn }) => bytesIn))),
    sent: perRound(honest.reduce((sum, { bytesOut }) => sum + bytesOut, 0) / honest.length),
  }
}

function simulate(attack: string): number {
  // Like the daemons, members take longer to compute than to relay a proof, and do not finish at the same moment.
  const times = {
    workMs: 100,
    slow: [{ members: [0], workMs: 120 }],
    network: { latency: 'exponential', latencyMs: 1, jitterMs: 10 },
  }
  const scenario = { name: 'traffic', swarm: 'swarm.yaml', trainer, attack, ...times }
  writeFileSync(join(folder, 'scenario.yaml'), JSON.stringify(scenario))
  rmSync(join(folder, 'out'), { recursive: true, force: true })
  medoid('simulate', 'scenario.yaml', '--jobs', '1', '--no-page', '--out', 'out')
  const [names = [], row = []] = read('out/summary.csv')
    .trim()
    .split('\n')
    .map((line) => line.split(','))
  // The name of an attack can contain commas, so the column counts from the end.
  return perRound(Number(row.at(names.indexOf('bytes_a_member') - names.length)))
}

try {
  const assignments = [`training.steps=${values.rounds}`, ...values.set]
  medoid('init', 'swarm.yaml', '--script', '--learn', 'mda', ...assignments.flatMap((one) => ['--set', one]))

  console.log(
    '| attack | most MB received in a round | ratio | mean MB sent | simulated |\n|---|---|---|---|---|',
  )
  let unattacked: number | undefined
  for (const name of ['none', ...(positionals.length > 0 ? positionals : usualAttacks)]) {
    const attack = name.endsWith('.ts') ? join(import.meta.dirname, name) : name
    const { received, sent } = rehearse(attack)
    unattacked ??= received
    const figures = [received, received / unattacked, sent, simulate(attack)]
    console.log(`| ${[name, ...figures.map((figure) => figure.toFixed(2))].join(' | ')} |`)
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}
