/** One run of a stress test: an ordinary rehearsal, with its output in a log. */
import { appendFileSync, existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { parseAttack } from '../../attack/parse-attack.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { Screen } from '../../util/terminal/terminal.ts'
import { siteAt } from '../rehearsal/members.ts'
import type { MemberReport } from '../rehearsal/report.ts'
import { type Rehearsal, type RehearsalContext, runRehearsal } from '../rehearsal/run-rehearsal.ts'
import { isMisbehaviour, type StressCase, searches, swarmOfCase, withTimeToSearch } from './cases.ts'
import type { StressReport, StressRun, StressSite } from './report.ts'
import { gradientUsed } from './strongest-attack.ts'

/** The rehearsal in which all sites are honest. `out` is the directory of the whole test. */
export type StressSetup = Rehearsal & { readonly out: string }

export const logName = 'rehearsal.log'

/** All runs of a private swarm must hold out the same samples. The key need not be secret: nothing leaves the machine. */
const heldOutKey = '0'.repeat(64)

/** Warnings after which a figure does not show what its row says. */
const doubtfulCodes = /^(?:ATTACK_|MODEL_TRAINER_)/

/**
 * An honest script that undoes a successful attack looks like one that discards the swarm's model. The runs without an
 * attacker show whether it really does.
 */
const discardingCodes = /^MODEL_TRAINER_(?:REPLACED|IGNORES_MODEL)$/

/** Returns the messages of the warnings that cast doubt on a run's figures. */
export function doubtsAmong(
  warnings: readonly { readonly code: string; readonly message: string }[],
  attacks: readonly string[],
): string[] {
  const doubts = warnings
    .filter(({ code }) => doubtfulCodes.test(code))
    .filter(({ code }) => attacks.length === 0 || !discardingCodes.test(code))
  return [...new Set(doubts.map(({ message }) => message))]
}

/** A member's failure is a result, because an attack can crash an honest script. */
export async function runStressCase(
  setup: StressSetup,
  one: StressCase,
  { attacker, runs: [honest] }: StressReport,
  { screen, signal, printOnFiles }: Required<RehearsalContext>,
): Promise<StressRun> {
  const startedAt = performance.now()
  const planned = swarmOfCase(setup.swarm, one)
  const swarm = searches(one.behaviour) ? withTimeToSearch(planned, honest?.seconds ?? 0) : planned
  const out = await makeRunFolder(setup.out, one)
  const rehearsal: Rehearsal = {
    ...setup,
    swarm,
    out,
    report: join(out, 'report.json'),
    attacks: isMisbehaviour(one.behaviour) ? [await attackOf(one, swarm.settings.training.steps)] : [],
    heldOutKey,
    neverPauses: one.method === 'FedAvg' && isMisbehaviour(one.behaviour),
    firstAttacker: attacker,
    leftOut: one.behaviour === 'left-out' ? attacker : undefined,
    ruleFile: one.method === 'FedAvg' ? undefined : setup.ruleFile,
    ...(setup.trainer !== undefined && { trainer: withSameParts(setup) }),
    testOut: setup.out,
  }
  const logged = new LoggedScreen(join(out, logName), screen)
  const result = await measure(rehearsal, { screen: logged, signal, printOnFiles })
  return {
    ...one,
    protocol: swarm.protocol.text,
    rule: swarm.plan.rule.text,
    f: swarm.settings.f,
    folder: basename(out),
    seconds: (performance.now() - startedAt) / 1000,
    ...result,
  }
}

async function measure(
  rehearsal: Rehearsal,
  context: RehearsalContext,
): Promise<Pick<StressRun, 'outcome' | 'notes' | 'sites' | 'gradient' | 'isLate' | 'suggestsBalancedLoss'>> {
  try {
    const { failure, peers, suggestsBalancedLoss } = await runRehearsal(rehearsal, context)
    const [attack = ''] = rehearsal.attacks
    const attacker = peers.find(({ honest }) => !honest)
    const gradient = gradientUsed(attack, attacker)
    if (failure?.code === 'AGREEMENT_DIVERGED') return { outcome: 'diverged', notes: [], gradient, sites: [] }
    if (failure) return { outcome: 'failed', notes: [failure.message], sites: [] }
    const warnings = peers.flatMap((peer) => peer.warnings)
    const misses = attacker !== undefined && searches(attack) ? missesOf(attacker, peers) : undefined
    return {
      outcome: 'finished',
      notes: [...doubtsAmong(warnings, rehearsal.attacks), ...(misses ? [misses] : [])],
      gradient,
      ...(misses && { isLate: true }),
      ...(suggestsBalancedLoss && { suggestsBalancedLoss }),
      sites: peers.flatMap((peer, i) => (peer.honest ? resultOf(peer, siteAt(i, rehearsal.leftOut)) : [])),
    }
  } catch (error) {
    // Ctrl-C also reaches the members, whose end is then no result.
    context.signal.throwIfAborted()
    if (!isCodedError(error, 'COMMAND_PEER_FAILED')) throw error
    // A script's weights overflow in its own training, before its daemon sees them.
    const isRuined = rehearsal.attacks.length > 0 && error.message.includes('MODEL_TRAINER_NOT_FINITE')
    if (isRuined) return { outcome: 'diverged', notes: [], sites: [] }
    return { outcome: 'failed', notes: [error.message], sites: [] }
  }
}

/** Returns an honest member's warning that the attacker has missed many rounds. */
function missesOf({ peer }: MemberReport, peers: readonly MemberReport[]): string | undefined {
  return peers
    .flatMap(({ honest, warnings }) => (honest ? warnings : []))
    .find(({ code, message }) => code === 'DAEMON_MISSED_STEPS' && message.includes(peer))?.message
}

function resultOf(member: MemberReport, site: number): StressSite {
  const { accuracy, loss, metrics, fromScript, measuredStep, steps } = member
  // Figures of training describe the local model, and an earlier round may precede the attack's effect.
  const isFinal = fromScript !== 'training' && measuredStep === steps
  // A computed accuracy is left out, because it would replace the script's own loss as the default metric.
  const finite = Object.entries({ ...member.computed, ...metrics, accuracy, loss }).filter(
    (entry): entry is [string, number] => Number.isFinite(entry[1]),
  )
  return {
    site,
    trainingSamples: member.trainingSamples ?? null,
    testSamples: member.samples,
    metrics: isFinal ? Object.fromEntries(finite) : {},
  }
}

/**
 * The attacker starts each round from the swarm's model, as a client of FedAvg does. FedAvg has no closing agreement,
 * and an attack on it would overstate the harm. So there the attack ends with the last round.
 *
 * Under the swarm's own protocol, it also attacks the closing agreement, or both exchanges of each round of LEARN.
 */
async function attackOf({ method, behaviour }: StressCase, rounds: number): Promise<string> {
  // Only plain silence keeps the attacker from claiming that it still works, for which the others would wait.
  if (behaviour === 'silent') return behaviour
  const withDefault = (text: string, name: string, value: string | number) =>
    text.includes(`${name}=`) ? text : `${text}${text.includes('=') ? ',' : ':'}${name}=${value}`
  const following = withDefault(behaviour, 'view', 'swarm')
  const staged = method === 'FedAvg' ? withDefault(following, 'until', rounds) : following
  try {
    if (isScriptPath(staged)) await readScriptFile(staged)
    else parseAttack(staged)
    return staged
  } catch (error) {
    // Attacks on data, and scripts that control the messages themselves, have no such parameters.
    if (isCodedError(error, 'ATTACK_BAD_PARAMETER')) return behaviour
    throw error
  }
}

/** Scripts that cut one data set by the number of members must get the same parts when a site is left out. */
function withSameParts({ swarm, trainer }: StressSetup): string {
  return `export MEDOID_MEMBERS=${swarm.settings.n}; unset MEDOID_SHARES; ${trainer}`
}

/** The files of an interrupted or failed attempt stay, so a second one gets a number. */
async function makeRunFolder(out: string, { method, behaviour }: StressCase): Promise<string> {
  const name = `${method}-${basename(behaviour)}`.toLowerCase().replace(/\W+/g, '-').slice(0, 64)
  let folder = join(out, name)
  for (let attempt = 2; existsSync(folder); attempt++) folder = join(out, `${name}-${attempt}`)
  await mkdir(folder)
  return folder
}

/** Writes permanent lines to a file, and shows the live table on the terminal. */
class LoggedScreen extends Screen {
  readonly #terminal: Screen

  constructor(path: string, terminal: Screen) {
    super({ isTTY: terminal.isLive, write: (text) => appendFileSync(path, text) })
    this.#terminal = terminal
  }

  override show(lines: readonly string[]): void {
    this.#terminal.show(lines)
  }
}
