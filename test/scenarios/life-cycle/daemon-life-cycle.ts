/**
 * Plays schedules of failures with whole daemons in virtual time (test/README.md). Exits with 1 if a schedule
 * violates an invariant. Without `--protocol`, half of the seeds play a `consortium`, with the file of
 * `medoid init --script`. `--protocol simulated-consortium` plays those in the simulator, which is much faster.
 * A third of the consortia on daemons have a large model, and `--protocol returns` plays only such ones.
 * Every twentieth seed plays `last-rounds`: late, stalling and restarting members at the end of LEARN.
 * With `LOG=1`, prints the logs of all daemons.
 *
 *     npm run life-cycle:daemons -- [--schedules 50] [--seed 1] [--protocol NAME] [--jobs CORES] [--real-crypto] [--real-idling]
 *
 * All of `runDaemon` runs, including libp2p. Timers, clocks, random numbers, sockets, files and cryptographic
 * primitives are simulated. The command line, the directory's lock, UDP, CPU time and payloads in files are left out.
 *
 * The failures are those of life-cycle.ts, and lost files. Attackers are `silent`, `sign-flip` or `garbage`. No
 * honest member may equivocate or be blamed, no training may be lost, and all must train together again, near the
 * optimum. Any change of traffic changes a seed's run, and so can uncover an unrelated defect.
 *
 * A member that restarts in the last rounds need not finish if the others leave before it has connected, which may take
 * 2.5 s. The others may wait that long for a member that restarts every few seconds. Under LEARN with a fixed deadline,
 * a member that has slept for a minute may cost them one deadline when it returns. Under `last-rounds`, a late vector
 * is simulated by hiding it from some members, and the only attacker is silent. A site that restarts slowly after it
 * has signed may lack the others' signatures there, if it warns.
 */
import { fork } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { z } from 'zod'
import { searchLastRounds } from '../../recovery/oracle/draw-last-rounds.ts'
import { playSchedule, swarmNames, swarmOfSeed, swarmTurns } from '../../virtual/schedule.ts'
import { searchConsortium } from '../consortium/search.ts'

type Outcome = Awaited<ReturnType<typeof playSchedule>> | { readonly violation: string }

function readOptions() {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  const whole = z.coerce.number().int().min(1)
  const { values } = parseArgs({
    options: {
      schedules: text,
      seed: text,
      protocol: text,
      jobs: text,
      'real-crypto': flag,
      'real-idling': flag,
    },
  })
  const { data, error } = z
    .object({
      schedules: whole.default(2 * swarmTurns.length),
      seed: whole.default(1),
      protocol: z
        .enum([...swarmNames, 'consortium', 'simulated-consortium', 'returns', 'last-rounds'])
        .optional(),
      jobs: whole.default(Math.min(availableParallelism(), 8)),
    })
    .safeParse(values)
  if (data !== undefined)
    return { ...data, cheapCrypto: !values['real-crypto'], cheapIdling: !values['real-idling'] }
  console.error(z.prettifyError(error))
  process.exit(2)
}

const options = readOptions()
const protocolOf = (seed: number) => options.protocol ?? (seed % 20 === 7 ? 'last-rounds' : swarmOfSeed(seed))

function playSeed(seed: number): Promise<Outcome> {
  const name = protocolOf(seed)
  if (name === 'consortium') return searchConsortium(seed, 'daemons', options)
  if (name === 'returns') return searchConsortium(seed, 'returns', options)
  if (name === 'last-rounds') return searchLastRounds(seed)
  if (name === 'simulated-consortium') return searchConsortium(seed, 'simulator')
  return playSchedule(seed, name, options)
}

/** A schedule takes seconds. After this much real time, it is in an endless loop. */
const maxScheduleMs = 600_000

/** A new process after this many schedules bounds the memory that a long search can leave behind. */
const schedulesPerPlayer = 100

/** A child process that plays one schedule after another. If it crashes, its schedule counts as violated. */
function startPlayer() {
  const child = fork(import.meta.filename, process.argv.slice(2))
  let settle = (_: Outcome) => {}
  child.on('message', (outcome: Outcome) => settle(outcome))
  child.on('exit', (code, signal) => settle({ violation: `the process has ended with ${signal ?? code}` }))
  return {
    play: (seed: number) =>
      new Promise<Outcome>((resolve) => {
        const limit = setTimeout(() => child.kill('SIGKILL'), maxScheduleMs)
        settle = (outcome) => {
          clearTimeout(limit)
          resolve(outcome)
        }
        child.send(seed)
      }),
    stop: () => child.connected && child.disconnect(),
  }
}

function servePlays(): void {
  // libp2p throws and catches an error for every packet, and stack traces are expensive.
  if (!process.env.LOG) Error.stackTraceLimit = 0
  process.on('message', async (seed: number) => {
    process.send?.(await playSeed(seed).catch((error) => ({ violation: `${error}` })))
  })
  process.on('disconnect', () => process.stdout.write('', () => process.exit()))
}

async function playAll(): Promise<void> {
  const { schedules, seed: first, jobs } = options
  const totals: Record<string, number> = {}
  let violations = 0
  let next = first
  const work = async () => {
    let player: ReturnType<typeof startPlayer> | undefined
    for (let played = 0; next < first + schedules; played++) {
      if (played % schedulesPerPlayer === 0) {
        player?.stop()
        player = undefined
      }
      const seed = next++
      player ??= startPlayer()
      const outcome = await player.play(seed)
      const command = `--schedules 1 --seed ${seed} --protocol ${protocolOf(seed)}`
      if ('violation' in outcome) {
        violations++
        console.log(`${outcome.violation}\n  again: LOG=1 npm run life-cycle:daemons -- ${command}`)
        player.stop()
        player = undefined
        continue
      }
      console.log(
        `ok: seed ${seed}, ${protocolOf(seed)}, fingerprint ${(outcome.fingerprint >>> 0).toString(16)}`,
      )
      for (const [name, count] of Object.entries(outcome.counts)) totals[name] = (totals[name] ?? 0) + count
    }
    player?.stop()
  }
  await Promise.all(Array.from({ length: jobs }, work))
  console.log({ schedules, violations, ...Object.fromEntries(Object.entries(totals).sort()) })
  process.exitCode = violations === 0 ? 0 : 1
}

if (process.send === undefined) await playAll()
else servePlays()
