/**
 * Seven real daemons train a PyTorch script on Fashion-MNIST, with the settings of `medoid init --script` and a limit on a
 * round. Their speeds differ, the slowest daemon is frozen for a while, and the last site attacks the timing.
 * Needs a build, and the variable PYTHON.
 *
 *     npx node bench/waiting/attacked.ts FASHION [--rounds 10] [--limit 30] [--outage 15] [--seed 11] [--attack ATTACK]...
 *
 * Times are seconds. The attack `left-out` is a swarm of the six other sites. The exit code is 1 if an honest update is
 * missed, a round exceeds its bound, or the honest members end with different models. `--log FILE` saves the daemons' logs.
 */
import { appendFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { waitTimes } from '../../src/messaging/waiting/wait-times.ts'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { alignColumns } from '../../src/util/format.ts'
import { builtCli, setFlags } from '../../test/harness/medoid-process.ts'
import { type LogEntry, RestartableSwarm } from '../../test/harness/restartable-swarm.ts'
import { inTemporaryFolder } from '../real-data/run.ts'

const { values, positionals } = parseArgs({
  options: {
    rounds: { type: 'string', default: '10' },
    limit: { type: 'string', default: '30' },
    outage: { type: 'string', default: '15' },
    seed: { type: 'string', default: '11' },
    attack: {
      type: 'string',
      multiple: true,
      default: ['left-out', 'timing:claim=huge', 'timing:commit=late,claim=huge'],
    },
    log: { type: 'string' },
  },
  allowPositionals: true,
})
const [data] = positionals
if (data === undefined) throw new Error('Name the folder with the four files of Fashion-MNIST.')

/** The least time of each site's round, in seconds. */
const trainingSeconds = [1, 1, 2, 3, 5, 10, 1]
const [slowest, attacker] = [5, 6]
const outageRound = 4
/** The size of the model in fashion_site.py. */
const parameters = 25_450
const rounds = Number(values.rounds)
const limitMs = 1000 * Number(values.limit)
const script = [process.env.PYTHON ?? 'python3', '-B', join(import.meta.dirname, 'fashion_site.py')]
const task = [resolve(data), values.seed, trainingSeconds.length]

interface Run {
  readonly reports: readonly DaemonReport[]
  /** The log of the honest members. */
  readonly log: readonly LogEntry[]
}

async function train(attack: string, directory: string): Promise<Run> {
  const n = attack === 'left-out' ? attacker : attacker + 1
  const upOf = (site: number) => {
    const trainer = [...script, ...task, site, trainingSeconds[site]].map((word) => `"${word}"`).join(' ')
    return ['--trainer', trainer, ...(site === attacker ? ['--attack', attack] : [])]
  }
  const settings = [`f=${Math.floor((n - 1) / 3)}`, `training.steps=${rounds}`]
  const init = ['--script', '--round-limit', `${values.limit}s`, ...setFlags(settings)]
  await using swarm = new RestartableSwarm({
    directory,
    cli: builtCli,
    n,
    init,
    up: ['--threads', '1'],
    upOf,
  })
  try {
    await swarm.found()
    await swarm.untilCompleted(slowest, outageRound - 1)
    // By then, its script trains.
    await setTimeout(2000)
    await swarm.freeze(slowest, 1000 * Number(values.outage))
    return { reports: await swarm.finish(), log: swarm.log.filter(({ member }) => member !== attacker) }
  } finally {
    const lines = swarm.log.map((entry) => `${JSON.stringify({ run: attack, ...entry })}\n`)
    if (values.log !== undefined) await appendFile(values.log, lines.join(''))
  }
}

/** Returns the number of rounds in which some honest member went on without the update of `peer`. */
function missedRounds({ log }: Run, { peer }: DaemonReport): number {
  const lacking = log.filter(({ msg, missing }) => msg === 'step complete' && `${missing}`.includes(peer))
  return new Set(lacking.map(({ step }) => Number(step)).filter((step) => step <= rounds)).size
}

/** Returns the sites that honest members name in warnings, each with the codes. */
function namedSites({ reports, log }: Run): string[] {
  const warnings = log.filter(({ level }) => level === 'warn')
  return reports.flatMap(({ peer }, site) => {
    const naming = warnings.filter(
      (entry) => entry.member !== site && JSON.stringify(entry).includes(peer.slice(-6)),
    )
    const codes = new Set(naming.map(({ code, msg }) => code ?? msg))
    return codes.size === 0
      ? []
      : `${site === attacker ? 'attacker' : `site ${site}`} (${[...codes].join(', ')})`
  })
}

/** X + L + 3 delta. An update has at most a byte for each parameter. */
function roundBoundMs(n: number): number {
  const size = { n, updateBytes: parameters, modelBytes: 4 * parameters }
  const { updatesMs, messageMs } = waitTimes({ deadlineMs: 'auto' }, size)
  return updatesMs + limitMs + 3 * messageMs
}

function summarise(run: Run): string[] {
  const honest = run.reports.slice(0, attacker)
  const forger = run.reports[attacker]
  const missed = honest.reduce((sum, report) => sum + missedRounds(run, report), 0)
  // The first round also waits for the scripts to start.
  const longestMs = Math.max(...honest.flatMap(({ stepMs }) => stepMs.slice(1, rounds)))
  const boundMs = roundBoundMs(run.reports.length)
  const models = new Set(honest.map(({ record }) => record?.digest))
  if (missed > 0 || longestMs > boundMs || models.size > 1) process.exitCode = 1
  return [
    Math.min(...honest.map(({ evaluation }) => evaluation?.accuracy ?? Number.NaN)).toFixed(3),
    `${models.size}`,
    `${missed} of ${honest.length * rounds}`,
    forger ? `${missedRounds(run, forger)} of ${rounds}` : '',
    `${(longestMs / 1000).toFixed(0)} s of ${(boundMs / 1000).toFixed(0)} s`,
    namedSites(run).join('; ') || 'nobody',
  ]
}

const rows = [
  [
    'last site',
    'accuracy',
    'final models',
    'honest updates missed',
    'forged ones',
    'longest round',
    'named in warnings',
  ],
]
for (const attack of values.attack)
  rows.push([attack, ...summarise(await inTemporaryFolder((directory) => train(attack, directory)))])
console.log(alignColumns(rows).join('\n'))
