/**
 * `npm run chaos`: daemons under real faults. test/README.md explains it. Exits with 1 if an invariant is violated.
 *
 *     npm run chaos -- --minutes 30 --seed 7
 *
 * Each of eight daemons has a network namespace and a small disk of its own. One attacks, unless f is 0. Faults
 * overlap, so often more than f members are away. No honest member may equivocate, be blamed, fail to finish or lose
 * training.
 *
 * The test needs Linux, util-linux and access to /dev/net/tun, and root only where users may not create user
 * namespaces. No packet leaves the namespaces. A seed repeats the faults, but not the order of packets. The command
 * line does not run. SIGKILL loses no written data, so only the simulations test lost writes.
 *
 * The chaos test allows 0.03 less accuracy than a run without faults. Its task is easy, so that detects only a ruined
 * model. It injects no fault during admission or the final agreement. No member loses files shortly before or after all
 * are killed, because it may then equivocate.
 */

import { glob, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command, InvalidArgumentError, Option } from 'commander'
import { runSimulatedSwarm } from '../../../src/lab/runs/simulated-swarm.ts'
import { withMomentum } from '../../../src/model/training/momentum.ts'
import { TestNetwork } from '../hosts/namespaces.ts'
import { roundLengthIn } from '../lost-training/round-length.ts'
import { ChaosRun, warmUpSteps } from './chaos-run.ts'
import { planFaults, schedules } from './faults.ts'
import { Invariants } from './invariants.ts'
import { calmSteps, liar, swarmOf, type Task, taskLearner, variantOf } from './task.ts'

interface Flags {
  readonly minutes: number
  readonly seed: number
  readonly steps?: number
  readonly faults: keyof typeof schedules
  readonly replace: string
  readonly members: number
  readonly protocol?: string
}

const atLeast = (least: number) => (text: string) => {
  if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text)
  throw new InvalidArgumentError(`It must be a whole number of at least ${least}.`)
}

/** The accuracy of the same swarm, with its attacker but without faults, in the simulator. */
async function referenceAccuracy(task: Task): Promise<number> {
  const { plan, protocol, settings } = swarmOf(task)
  const first = taskLearner(task, 0)
  await runSimulatedSwarm({
    ...{ ...plan, ...task, protocol },
    learner: (position) =>
      withMomentum(position === 0 ? first : taskLearner(task, position), settings.training.momentum),
    attacks: new Map(task.hasAttacker ? [[liar.position, liar.attack]] : []),
  })
  return (await first.evaluate()).accuracy
}

const flags = new Command('npm run chaos --')
  .option('--minutes <number>', 'how long the faults go on', atLeast(1), 10)
  .option(
    '--seed <number>',
    'determines the faults, the data, the model size, f and saveEverySteps',
    atLeast(0),
    1,
  )
  .option('--steps <number>', 'steps of the run (default: one in 5 s)', atLeast(100))
  .addOption(new Option('--faults <schedule>').choices(Object.keys(schedules)).default('mixed'))
  .addOption(
    new Option('--replace <members>', 'members that are lost and replaced')
      .choices(['0', '1', '2'])
      .default('0'),
  )
  .option('--protocol <protocol>', 'local-steps or learn (default: that of medoid init)')
  .option('--members <number>', 'members, of which one attacks unless f is 0', atLeast(5), 8)
  .parse()
  .opts<Flags>()
const { minutes, seed, protocol, steps = warmUpSteps + 12 * minutes + calmSteps } = flags
const variant = variantOf(seed)
// With f = 0, a vote needs all members, so a dead one cannot be replaced.
const hasAttacker = variant.hasAttacker || flags.replace !== '0'
const task = { ...variant, hasAttacker, seed, n: flags.members, protocol, steps }
const { agreement, f } = swarmOf(task).settings
const ticks = steps - warmUpSteps - calmSteps
const faults = planFaults(flags.faults, seed, ticks, task.n)
const reference = await referenceAccuracy(task)
const network = await TestNetwork.create()
const directory = await mkdtemp(join(tmpdir(), 'medoid-chaos-'))
console.log(
  `chaos: ${minutes} minutes, seed ${seed}, ${steps} steps of ${agreement.protocol} with ${agreement.rule}; logs and report in ${directory}`,
)
console.log(`f = ${f}, saveEverySteps = ${task.saveEverySteps}, encoding: ${task.encoding}`)

const invariants = new Invariants(f, roundLengthIn(swarmOf(task)))
const run = new ChaosRun({ task, network, invariants, directory })
const startedAt = performance.now()
try {
  await run.gather()
  await run.disturb(faults, {
    ticks,
    tickMs: (minutes * 60_000) / ticks,
    followsSteps: flags.faults !== 'mixed',
    replaced: Number(flags.replace),
  })
  await run.finish()
  for (const { name, status } of run.honest)
    invariants.finished(name, status?.evaluation?.accuracy ?? 0, reference)
  if (invariants.checks.get('checks against a trained model') === 0)
    invariants.violations.add('the counters never showed any training')
} catch (error) {
  invariants.violations.add(error instanceof Error ? error.message : String(error))
} finally {
  for (const member of run.members) member.kill()
  await network.close()
  await rm(join(directory, 'disks'), { recursive: true, force: true })
}

const seconds = Math.round((performance.now() - startedAt) / 1000)
const violations = [...invariants.violations]
const members = run.members.map(({ name, totals, status }) => ({ name, ...totals, status }))
const checks = Object.fromEntries(invariants.checks)
const report = { ...flags, ...task, seconds, reference, violations, checks, members, faults }
await writeFile(join(directory, 'report.json'), JSON.stringify(report, undefined, 2))
console.table(
  Object.fromEntries(
    members.map(({ name, status, starts, stepsTaken, cpuSeconds, maxRssBytes }) => [
      name,
      {
        accuracy: status?.attack ?? status?.evaluation?.accuracy ?? status?.doing,
        'last step': status?.step,
        'steps taken': stepsTaken,
        starts,
        'CPU s': Math.round(cpuSeconds),
        'most MB': Math.round(maxRssBytes / 1e6),
      },
    ]),
  ),
)
const kinds = Array.from(
  Map.groupBy(faults, ({ kind }) => kind),
  ([kind, { length }]) => `${length} ${kind}`,
)
console.log(`faults: ${kinds.join(', ') || 'none'}`)
console.log(
  `${seconds} s; ${invariants.messages} signed messages compared; accuracy without faults ${reference}`,
)
console.log(
  `kept training: ${Array.from(invariants.checks, ([kind, count]) => `${count} ${kind}`).join(', ')}`,
)
if (violations.length > 0)
  for await (const log of glob(join(directory, '*.log'))) {
    const lines = (await readFile(log, 'utf8')).trimEnd().split('\n')
    console.log(`\nThe end of ${log}:\n${lines.slice(-15).join('\n')}`)
  }
console.log(violations.map((text) => `VIOLATED: ${text}`).join('\n') || 'all invariants hold')
process.exitCode = violations.length > 0 ? 1 : 0
