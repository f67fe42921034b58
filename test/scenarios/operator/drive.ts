/** Brings the swarm from one resting state to the next: stopped, waiting at a gate, or finished. */
import { existsSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { roundsOf } from './begin.ts'
import { checkPorts } from './invariants/ports.ts'
import { checkResult } from './invariants/result.ts'
import { noteCheckpoints } from './invariants/training-kept.ts'
import { type Life, lastWords } from './life.ts'
import type { Site } from './site.ts'
import { type Manner, upWords } from './up-words.ts'

/** Starts a member. For the first one, waits until it has printed its address. */
export async function start(life: Life, site: Site, words: readonly string[]): Promise<void> {
  // Before its admission, only the swarm's id shows that a start is a return.
  const recalls = existsSync(site.state('swarm.json')) || words.includes('--swarm-id')
  const remembered = recalls ? site.rememberedBest : undefined
  const best = words.includes('--best') ? words[words.indexOf('--best') + 1] : remembered
  site.rememberedBest = best
  site.forgetReport()
  noteCheckpoints(life)
  const id = life.processes.length
  const process = life.spawn(site, words)
  site.starts.push({ id, process, best })
  if (site !== life.member(0)) return
  const address = () => /\/ip4\/[\d.]+\/tcp\/\d+\/p2p\/\w+/.exec(process.output)?.[0]
  await life.until('up prints its address', () => address() ?? process.hasEnded)
  site.address = address() ?? life.giveUp('a valid up starts', lastWords(process))
  if (!site.address.endsWith(site.peer))
    life.giveUp('a member keeps its identity', `${site.peer} is now ${site.address}`)
  life.run.swarm = `${/\b[\da-f]{64}\b/.exec(process.output)}`
}

/** Starts the members that do not run. They are told the first member's address if it is new to them. */
export async function startAll(life: Life, manner: Manner, sites = life.members): Promise<void> {
  for (const site of sites) {
    const hasMoved = site !== life.member(0) && site.dialled !== life.member(0).address
    if (!site.isRunning) await start(life, site, upWords(life, site, manner, hasMoved))
  }
}

export function setGate(life: Life, round: number): void {
  life.gate = round
  writeFileSync(join(life.root, 'gate.tmp'), `${round}`)
  renameSync(join(life.root, 'gate.tmp'), join(life.root, 'gate'))
}

/** Lets the script of a member that is leaving pass all gates. */
export function release(life: Life, site: Site): void {
  writeFileSync(join(life.root, `released-${site.starts.at(-1)?.id}`), '')
}

/** The round at whose gate a member's script waits. */
export function waitsIn(life: Life, site: Site): number | undefined {
  const last = site.events('waits').at(-1)
  return site.isRunning && last?.gate === life.gate && last.start === site.starts.at(-1)?.id
    ? last.round
    : undefined
}

/** An evaluator reaches no gate. */
const hasMeasured = (site: Site) =>
  site.isRunning && site.events('evaluated').at(-1)?.start === site.starts.at(-1)?.id

/** Waits for a goal of the members. A member that fails meanwhile ends the sequence. */
export async function watch(
  life: Life,
  goal: string,
  isReached: () => boolean,
  sites = life.members,
): Promise<void> {
  await life.until(goal, () => {
    checkPorts(life)
    for (const site of sites)
      if (site.process?.hasEnded && site.report === undefined)
        life.giveUp('a valid up reaches its end', `${site.name}: ${lastWords(site.process)}`)
    return isReached()
  })
}

function noteMeeting(life: Life): void {
  for (const site of life.members) {
    site.hasJoined = true
    site.dialled = life.member(0).address
  }
}

async function awaitEnd(life: Life): Promise<void> {
  await watch(life, 'the run ends', () => life.members.every((site) => !site.isRunning))
  // Members that are started after the end need not meet.
  if (!life.run.isFinished) noteMeeting(life)
  life.run.isFinished = true
  for (const site of life.members) life.contributors.add(site)
  await checkResult(life)
  // Users also put files into medoid's own folders.
  for (const { report } of life.members)
    if (report?.best) writeFileSync(join(report.best.path, `remark-${life.processes.length}.txt`), '')
}

const isReady = ({ process, isRunning }: Site) => !isRunning || process?.errors.includes('ready to train')

/** With f = 1, the gate moves only once all are back. The others could otherwise finish while one member starts. */
async function startAndSetGate(life: Life, manner: Manner, gate: number): Promise<void> {
  setGate(life, life.setup.f ? Math.min(life.gate, gate) : gate)
  await startAll(life, manner)
  if (life.setup.f) await watch(life, 'the members are ready', () => life.members.every(isReady))
  setGate(life, gate)
}

/** Runs all members to the end, also if they have been there before. */
export async function runToEnd(life: Life, manner: Manner): Promise<void> {
  await startAndSetGate(life, manner, 1e9)
  await awaitEnd(life)
}

export async function finish(life: Life, manner: Manner): Promise<void> {
  if (!life.run.isFinished) await runToEnd(life, manner)
}

/** A stored private run has used up its budget. */
export const canContinue = ({ setup }: Life) => setup.kind !== 'private' || setup.release === undefined

/** Agrees on the `--rounds` that all members will type from now on. */
export function planMoreRounds(life: Life, more = roundsOf(life), change: readonly string[] = []): void {
  const after = life.member(0).report?.swarm.steps ?? life.run.rounds
  const rounds = Math.max(life.member(0).model?.step ?? 0, life.run.rounds) + more
  life.run = { after, rounds, firstStart: life.processes.length }
  for (const site of life.members) {
    site.origin = ['--rounds', `${rounds}`, ...change]
    site.hasJoined = false
  }
}

/** Whether a script waits at the gate, or a built-in model has been saved after the round `saved`. */
function isUnderWay(life: Life, site: Site, saved: number): boolean {
  if (life.setup.kind !== 'script') return (site.model?.step ?? 0) > saved
  return site.isEvaluator ? hasMeasured(site) : waitsIn(life, site) !== undefined
}

const lastSavedRound = ({ run, members }: Life) =>
  Math.max(run.after, ...members.map((site) => site.model?.step ?? 0))

/** Like `trainOn`, but leaves scripts at their gate if all of them wait there. */
export async function getUnderWay(life: Life, manner: Manner): Promise<boolean> {
  return (
    life.members.every((site) => isUnderWay(life, site, lastSavedRound(life))) || trainOn(life, manner, 1)
  )
}

/**
 * Trains a few rounds, after a finished run with `--rounds`. Scripts then wait at a gate, at least `rounds` beyond their
 * last one. A built-in model has just been saved, and trains on. Returns false if the run has ended instead.
 */
export async function trainOn(life: Life, manner: Manner, rounds: number): Promise<boolean> {
  if (life.run.isFinished && !canContinue(life)) return false
  if (life.run.isFinished) planMoreRounds(life)
  const { members, run } = life
  const saved = lastSavedRound(life)
  const gate = Math.max(saved + 3, ...members.map((site) => (waitsIn(life, site) ?? saved) + rounds))
  await startAndSetGate(life, manner, gate)
  const hasEnded = () => members.some((site) => !site.isRunning)
  const hasVoted = () =>
    members.some((site) => site.events('voted').some(({ start }) => start >= run.firstStart))
  // A returning member may skip rounds, and then needs the others to pass the gate.
  const mayLag = run.isDisturbed ? (life.setup.f ?? 0) : 0
  const areUnderWay = () => members.filter((site) => !isUnderWay(life, site, saved)).length <= mayLag
  await watch(life, 'the members train', () => areUnderWay() || hasEnded() || hasVoted())
  if (hasEnded() || hasVoted()) {
    setGate(life, 1e9)
    await awaitEnd(life)
    return false
  }
  noteMeeting(life)
  return true
}

export async function stop(life: Life, sites: readonly Site[], signal: NodeJS.Signals): Promise<void> {
  const running = sites.filter((site) => site.isRunning)
  for (const site of running) {
    life.transcript.push(`${site.name}$ kill -${signal}`)
    life.search.count('signals', signal)
    life.run.isDisturbed = true
    site.process?.kill(signal)
    release(life, site)
  }
  await life.until('a stopped member ends', () => running.every((site) => !site.isRunning))
  if (signal === 'SIGKILL') return
  for (const { process, report } of running) {
    const code = await process?.ended()
    const evidence = `exit ${code ?? process?.child.signalCode}: ${process && lastWords(process)}`
    life.expect(code === 130 || report !== undefined, 'a stopped member exits with 130', evidence)
  }
}
