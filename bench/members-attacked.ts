/**
 * Whether attackers can make an honest member late: real daemons on loopback train a tiny model, and f of them attack.
 * Exits with 1 if an honest member has gone on without an honest update, or has skipped a round.
 *
 *     npx node bench/members-attacked.ts [--rounds 1000] [--attack withhold-gossip] [--honest CLI,...] [SETTING=VALUE ...]
 *
 * With `--attack none`, all members are honest. `--honest` names other builds, which the honest members run in turn. The
 * settings go to `medoid init`.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { keyPath } from '../src/daemon/state/key-place.ts'
import { createIdentity } from '../src/peer/identity.ts'
import { builtCli, killAll, Medoid, onLoopback, setFlags } from '../test/harness/medoid-process.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '1000' },
    attack: { type: 'string', default: 'withhold-gossip' },
    honest: { type: 'string', default: builtCli },
  },
})
const [n, f, rounds] = [7, 2, Number(values.rounds)]
const honestCount = values.attack === 'none' ? n : n - f
const honestClis = values.honest.split(',').map((path) => resolve(path))
const settings = [
  ...[`n=${n}`, `f=${f}`, `training.steps=${rounds}`, 'model=mlp:hidden=1', 'training.batch=4'],
  ...['training.learningRate.rate=0.01', 'agreement.protocol=local-steps:local=1', ...positionals],
]

interface Round {
  readonly step: number
  readonly atMs: number
  readonly missing: readonly string[]
}

function startDaemon(cli: string, data: string, words: readonly string[]) {
  const options = ['--data', data, ...onLoopback, '--backend', 'cpu', '--threads', '1']
  const quiet = ['--no-page', '--log', 'json', '--log-level', 'debug']
  const rounds: Round[] = []
  const onLog = (line: string) => {
    if (!line.includes('"step complete"')) return
    const { step, missing } = JSON.parse(line) as { step: number; missing?: string }
    rounds.push({ step, atMs: performance.now(), missing: missing?.split(',') ?? [] })
  }
  return Object.assign(new Medoid(['up', ...words, ...options, ...quiet], { cli, onLog }), { rounds })
}

const folder = mkdtempSync(join(tmpdir(), 'medoid-attacked-'))
const dataOf = (member: number) => join(folder, `${member}`)
const daemons: ReturnType<typeof startDaemon>[] = []
try {
  const peers: string[] = []
  for (let i = 0; i < n; i++) {
    mkdirSync(dataOf(i), { mode: 0o700 })
    peers.push((await createIdentity(keyPath(dataOf(i)))).peer)
  }
  const attack = ['--attack', values.attack, '--colluders', peers.slice(honestCount).join()]
  const cliOf = (member: number) =>
    (member < honestCount && honestClis[member % honestClis.length]) || builtCli
  const file = join(folder, 'swarm.yaml')
  await new Medoid(['init', file, '--data', dataOf(0), ...setFlags(settings)], { cli: cliOf(0) }).succeeds()
  const founder = startDaemon(cliOf(0), dataOf(0), ['--swarm', file])
  daemons.push(founder)
  const joining = await founder.invitation()
  for (let i = 1; i < n; i++)
    daemons.push(startDaemon(cliOf(i), dataOf(i), i < honestCount ? joining : [...joining, ...attack]))
  await Promise.all(daemons.map((daemon) => daemon.succeeds()))

  const honest = new Set(peers.slice(0, honestCount))
  const seen = daemons.slice(0, honestCount).flatMap(({ rounds }) => rounds)
  const missed = seen.flatMap(({ step, missing }) =>
    missing.filter((peer) => honest.has(peer)).map(() => step),
  )
  const skipped = honestCount * rounds - seen.length
  const times = founder.rounds.map(({ atMs }) => atMs)
  const durations = times.slice(1).map((atMs, i) => atMs - (times[i] ?? 0))
  const medianMs = durations.toSorted((a, b) => a - b)[durations.length >> 1] ?? 0
  const meanMs = durations.reduce((sum, ms) => sum + ms, 0) / durations.length
  const first = missed.length === 0 ? '' : `, first in round ${Math.min(...missed)}`
  console.log(`${rounds} rounds, n = ${n}, f = ${f}, attack ${values.attack}`)
  console.log(`a round: median ${medianMs.toFixed(0)} ms, mean ${meanMs.toFixed(0)} ms`)
  console.log(`attackers' updates missed: ${seen.flatMap(({ missing }) => missing).length - missed.length}`)
  console.log(`honest updates missed: ${missed.length}${first}; rounds skipped by honest members: ${skipped}`)
  if (missed.length + skipped > 0) process.exitCode = 1
} finally {
  await killAll(daemons)
  rmSync(folder, { recursive: true })
}
