/**
 * Simulates crashes and restarts of honest members.
 *
 * A crash loses everything: received messages, model and momentum. The member restarts with the initial model, so it
 * can do as much harm as an attacker until it has agreed on a model with the others.
 *
 * The simulator picks the step at which a member restarts (run/restart-steps.ts); a real process has to work it out.
 */
import type { Mesh, Milliseconds, Step } from '../messaging/mesh.ts'
import type { SimWorld } from './simulator/world.ts'

export interface Crash {
  /** The members that crash, by their index in the roster. They must be honest. */
  readonly members: readonly number[]
  readonly atMs: Milliseconds
  /** When new processes replace the crashed processes. @default never */
  readonly backAtMs?: Milliseconds | undefined
}

/** One process of a member: either its first process, or one started after a crash. */
export interface Incarnation {
  readonly position: number
  /** The new mesh of a restarted process. Absent for the first process, which uses the member's initial mesh. */
  readonly mesh?: Mesh
  readonly firstStep: Step
}

export interface RunWithCrashesOptions {
  readonly world: Pick<SimWorld, 'clock' | 'crash' | 'restart'>
  /** The roster indices of the honest members. */
  readonly honest: readonly number[]
  readonly crashes: readonly Crash[]
  readonly onCrash: (position: number) => void
  /** Returns the first step of a process that starts now. */
  readonly restartStep: (position: number) => Step
  /**
   * Runs one simulated process, and resolves to the number of steps that it took. A simulated crash freezes the
   * process, so the promise then never settles.
   */
  readonly run: (life: Incarnation) => Promise<number>
}

/** Returns the roster indices of the honest members that never crash. */
export function excludeCrashing(honest: readonly number[], crashes: readonly Crash[] = []): number[] {
  const crashing = new Set(crashes.flatMap(({ members }) => members))
  return honest.filter((position) => !crashing.has(position))
}

interface Rules {
  readonly honest: readonly number[]
  /** The honest members whose final models count as the run's result. At least one of them must never crash. */
  readonly measured: readonly number[]
  /** Whether the protocol lets a member join in the middle of a run. */
  readonly mayComeBack: boolean
}

/**
 * Returns a description of the first invalid crash, or of an invalid combination of crashes. Returns undefined if all
 * are valid.
 */
export function findInvalidCrash(crashes: readonly Crash[], { honest, measured, mayComeBack }: Rules) {
  /** For each member, the time at which it comes back from its last crash. */
  const backAt = new Map<number, Milliseconds>()
  for (const crash of crashes.toSorted((a, b) => a.atMs - b.atMs)) {
    const { members, atMs, backAtMs = Number.POSITIVE_INFINITY } = crash
    const because = (allowed: string) => ({ value: JSON.stringify(crash), allowed })
    if (!members.every((position) => honest.includes(position)))
      return because(`a crash of honest members, which are ${honest.join(', ')}`)
    if (crash.backAtMs !== undefined && !mayComeBack)
      return because('without backAtMs: under this protocol nobody can come back')
    if (backAtMs <= atMs) return because('a crash with backAtMs later than atMs')
    if (members.some((position) => atMs < (backAt.get(position) ?? 0)))
      return because('a crash of members that are back from their last crash')
    for (const position of members) backAt.set(position, backAtMs)
  }
  if (crashes.length === 0 || excludeCrashing(measured, crashes).length > 0) return undefined
  return { value: JSON.stringify(crashes), allowed: 'such that an honest member is there all the time' }
}

/**
 * Runs the honest members, and crashes and restarts them as scheduled. Resolves when every process has finished or
 * crashed, with the roster indices of the members that completed the last step.
 */
export function runWithCrashes(options: RunWithCrashesOptions): Promise<ReadonlySet<number>> {
  const { world, honest, crashes, onCrash, restartStep, run: live } = options
  const { promise, resolve, reject } = Promise.withResolvers<ReadonlySet<number>>()
  const done = new Set<number>()
  /** The running processes that have not completed their last step. */
  const working = new Map<number, Incarnation>()
  const leave = (position: number) => {
    working.delete(position)
    if (working.size === 0) resolve(done)
  }
  const begin = (life: Incarnation) => {
    const { position } = life
    working.set(position, life)
    const end = (steps: number) => {
      if (working.get(position) !== life) return
      if (steps > 0 || life.mesh === undefined) done.add(position)
      leave(position)
    }
    live(life).then(end, reject)
  }
  for (const { members, atMs, backAtMs } of crashes)
    for (const position of members) {
      world.clock.after(atMs, () => {
        world.crash(position)
        onCrash(position)
        leave(position)
      })
      if (backAtMs === undefined) continue
      world.clock.after(backAtMs, () => {
        const mesh = world.restart(position)
        // A member that completed its last step before the crash has saved its model, and needs no new process.
        if (!done.has(position)) begin({ position, mesh, firstStep: restartStep(position) })
      })
    }
  for (const position of honest) begin({ position, firstStep: 1 })
  return promise
}
