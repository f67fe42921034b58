/** `medoid rehearse --stress`: measures how much one site can hurt the model, under the swarm's rule and FedAvg. */

import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { parseBestMetric } from '../../daemon/state/best-round.ts'
import { writeOutputFile } from '../../daemon/state/output-file.ts'
import { claimsSizes, usesCommitments } from '../../protocols/protocol.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import { formatSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { lockFile } from '../../util/file-lock.ts'
import { formatDuration } from '../../util/format.ts'
import { quoteWord } from '../../util/shell-command.ts'
import { listedSizeLines } from '../rehearsal/members.ts'
import type { RehearsalContext } from '../rehearsal/run-rehearsal.ts'
import { type AttackInputs, readAttackInputs, reusableRuns } from './attack-inputs.ts'
import {
  attacksToTry,
  firstCase,
  isMisbehaviour,
  isSameCase,
  planCases,
  type StressCase,
  sizingCase,
} from './cases.ts'
import { describeInputs, type Inputs, listCodeFiles, requireSameInputs } from './inputs.ts'
import { type StressFlags, unknownSizes } from './options.ts'
import { describeBehaviour, drawSummary, summaryLines } from './output.ts'
import { readStressReport, reportName, type StressReport, type StressRun } from './report.ts'
import { logName, runStressCase, type StressSetup } from './run-case.ts'
import { strongestAttack } from './strongest-attack.ts'
import { largestSite, type Summary, summariseStress } from './summary.ts'

/**
 * Runs the cases that `setup.out` has no result for, and prints the table of all.
 *
 * @throws COMMAND_OUT_IN_USE, COMMAND_INPUTS_CHANGED, COMMAND_STRESS_FAILED, COMMAND_BAD_OPTION
 */
export async function stress(
  setup: StressSetup,
  flags: StressFlags,
  context: RehearsalContext,
): Promise<void> {
  const { out, swarm } = setup
  const { screen } = context
  using _lock = lockDirectory(out)
  const report = await openReport(out, flags)
  const metric = flags.metric === undefined ? undefined : parseBestMetric(flags.metric)
  const attacks = attacksToTry(swarm, flags)
  const cases = planCases(swarm, attacks)
  const attackInputs = new Map<string, AttackInputs>()
  const attacked = { hasTrainer: setup.trainer !== undefined, takesFirstVectors: takesFirstVectors(swarm) }
  for (const attack of attacks) attackInputs.set(attack, await readAttackInputs(attack, attacked))
  const reusable = reusableRuns(report.runs, attackInputs)
  report.runs = reusable.runs
  const plannedRuns = () => cases.flatMap((one) => report.runs.filter((run) => isSameCase(run, one)))

  // Most lines on the scripts' files recur in every run.
  const printed = new Set<string>()
  const printOnFiles = (line: string) => {
    if (!printed.has(line)) screen.print(line)
    printed.add(line)
  }

  const runIfMissing = async (one: StressCase): Promise<void> => {
    requireSameInputs(report.inputs, await inputsOf(setup, attacks), out)
    if (report.runs.some((run) => isSameCase(run, one))) return
    const what = `${one.method}, ${describeBehaviour(one.behaviour, report.attacker)}`
    screen.print(
      `run ${plannedRuns().length + 1} of ${cases.length}: ${what}${timeLeft(plannedRuns(), cases)}`,
    )
    const run = await runStressCase(setup, one, report, { ...context, printOnFiles })
    requireReference(run, out)
    report.runs.push({ ...run, attackInputs: attackInputs.get(one.behaviour)?.stamp })
    // Inputs count from the end of the first run, in which a script may download or cache its data.
    report.inputs = { ...(await inputsOf(setup, attacks)), ...report.inputs }
    await writeJson(join(out, reportName), report)
  }

  screen.print(`Stress test in ${out}. To resume it, repeat this command with --out ${quoteWord(out)}`)
  for (const line of [...reusable.lines, ...listedSizeLines(swarm.settings)]) screen.print(line)
  await runIfMissing(firstCase)
  const sized = claimsSizes(swarm.plan) ? firstCase : sizingCase
  if (report.attacker === undefined) await runIfMissing(sized)
  const attacker =
    report.attacker ?? largestSite(report.runs.find((run) => isSameCase(run, sized))?.sites ?? [])
  if (attacker === undefined) throw unknownSizes('the script passes no samples to send')
  if (report.attacker === undefined)
    screen.print(`Site ${attacker} attacks: no site has more training samples. --attacker chooses another.`)
  report.attacker = attacker
  // A missing metric is reported now, and not after all runs.
  summariseStress(report.runs, cases, attacker, metric)
  for (const one of cases) await runIfMissing(one)

  const summary: Summary = {
    ...summariseStress(report.runs, cases, attacker, metric),
    attackerSees: usesCommitments(swarm.plan) ? 'earlier rounds' : 'this round',
    strongestAttack: strongestAttack(plannedRuns(), swarm.settings.privacy !== undefined),
  }
  for (const line of summaryLines(summary, plannedRuns(), setup.trainer)) screen.print(line)
  const plot = join(out, 'medoid-stress.svg')
  await writeOutputFile(plot, await drawSummary(summary))
  await writeJson(join(out, reportName), { summary, ...report })
  if (flags.report !== undefined) await writeJson(flags.report, { summary, ...report })
  screen.print(`\nplot    ${plot}\nreport  ${flags.report ?? join(out, reportName)}`)
}

const writeJson = (file: string, value: object) => writeOutputFile(file, JSON.stringify(value, undefined, 2))

function lockDirectory(out: string): Disposable {
  const lock = lockFile(join(out, 'lock'))
  if (lock === undefined) throw commandError({ code: 'COMMAND_OUT_IN_USE', out })
  return { [Symbol.dispose]: () => lock.release() }
}

async function openReport(out: string, { attacker }: StressFlags): Promise<StressReport> {
  const stored = await readStressReport(out)
  if (stored === undefined) {
    const empty = { inputs: {}, runs: [] }
    await writeJson(join(out, reportName), empty)
    return { ...empty, attacker }
  }
  if (attacker !== undefined && stored.attacker !== undefined && attacker !== stored.attacker)
    throw commandError({ code: 'COMMAND_INPUTS_CHANGED', changed: '--attacker', out })
  // A failure may have had another cause than the attack, such as a full disk, so such runs are repeated.
  const runs = stored.runs.filter(({ outcome }) => outcome !== 'failed')
  return { ...stored, runs, attacker: stored.attacker ?? attacker }
}

async function inputsOf(setup: StressSetup, attacks: readonly string[]): Promise<Inputs> {
  const { swarm, trainer = null, datasets, backend } = setup
  const { model, weights, membership } = swarm.settings
  const values = {
    'a setting in the swarm file or in --set': formatSwarmDescription(swarm.settings),
    '--trainer': trainer,
    '--dataset': datasets,
    '--backend': backend,
    ...(membership.sizes && { 'the order of membership.sizes': Object.values(membership.sizes) }),
  }
  const attackFiles = attacks.filter(isScriptPath).map((text) => text.replace(/:\w+=.*/, ''))
  const scripts = trainer?.match(/[^\s'"=]+\.py\b/g) ?? []
  const paths = [...datasets, `${model}`, weights, ...attackFiles, ...scripts]
  const code = trainer === null ? [] : await listCodeFiles(process.cwd(), [...datasets, setup.out, tmpdir()])
  return describeInputs(values, [...paths, ...code])
}

/** Without attack, a failure is a fault of the script or its data. And nothing can be compared if the first run diverges. */
function requireReference(run: StressRun, out: string): void {
  const isUseless = run.outcome === 'failed' || (run.outcome === 'diverged' && isSameCase(run, firstCase))
  if (isMisbehaviour(run.behaviour) || !isUseless) return
  const reason = run.notes[0] ?? 'Training diverged. Lower the learning rate.'
  throw commandError({ code: 'COMMAND_STRESS_FAILED', reason, log: join(out, run.folder, logName) })
}

function timeLeft(finished: readonly StressRun[], cases: readonly StressCase[]): string {
  if (finished.length === 0) return ''
  const meanSeconds = finished.reduce((sum, { seconds }) => sum + seconds, 0) / finished.length
  return ` (about ${formatDuration(1000 * meanSeconds * (cases.length - finished.length))} left)`
}
