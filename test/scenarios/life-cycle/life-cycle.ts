/**
 * Plays schedules of failures in the simulation of members' life cycles (test/README.md). Exits with 1 if a schedule
 * violates an invariant.
 *
 *     npm run life-cycle -- [--schedules 1000] [--seed 1] [--without PRECAUTION]
 *
 * The real code is `RecoveryRules`, the reservations, `RosterHistory` and `RosterVotes`. Messages, files, signatures
 * and the protocol are simulated. Admission, servers and graphs are left out.
 *
 * Members suffer crashes between any two writes, power cuts, sleeps, partitions, clock jumps and restored backups.
 * Attackers know everything, and forge hellos, steps, vectors and votes. No honest member may equivocate or leave the
 * honest range, and afterwards all must train under one roster.
 *
 * Each seed also plays an end of LEARN with the real `agreeOnFinalModel`, in which late members hold different models.
 */
import { parseArgs } from 'node:util'
import { z } from 'zod'
import { runFailingSwarm } from '../../unit/daemon/life-cycle/failing-swarm.ts'
import { runFinalModels } from '../../unit/daemon/life-cycle/final-models.ts'
import { type Omission, omissions } from '../../unit/daemon/life-cycle/world.ts'

const text = { type: 'string' } as const
const whole = z.coerce.number().int().min(1)
const { data: options, error } = z
  .object({
    schedules: whole.default(1000),
    seed: whole.default(1),
    without: z.enum(Object.keys(omissions) as Omission[]).optional(),
  })
  .safeParse(parseArgs({ options: { schedules: text, seed: text, without: text } }).values)
if (error !== undefined) {
  console.error(z.prettifyError(error))
  process.exit(2)
}

const { schedules, seed: first, without } = options
const totals: Record<string, number> = {}
let violations = 0
let slowestMs = 0
for (let seed = first; seed < first + schedules; seed++) {
  const { violation: inRun, counts, settledMs = 0 } = runFailingSwarm(seed, without)
  const atEnd = await runFinalModels(seed).then(
    (taken) => void Object.assign(counts, { finalModelsTaken: taken }),
    (error: Error) => error.message,
  )
  const violation = inRun ?? atEnd
  for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count
  slowestMs = Math.max(slowestMs, settledMs)
  if (violation === undefined) continue
  violations++
  console.log(violation)
  console.log(
    `  again: npm run life-cycle -- --schedules 1 --seed ${seed}${without ? ` --without ${without}` : ''}`,
  )
}
console.log({ schedules, violations, ...totals, slowestRecoveryMs: Math.round(slowestMs) })
process.exitCode = violations === 0 ? 0 : 1
