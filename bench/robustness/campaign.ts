/** Measures every combination of tasks, methods, attacks and seeds that the journal lacks. */
import { type Attack, parseAttack } from '../../src/attack/parse-attack.ts'
import { isScriptPath, readScriptFile } from '../../src/settings/script-file.ts'
import { digestOf, type Finished, type Journal, type RunKey } from './journal.ts'
import type { Method } from './methods.ts'
import type { Outcome, Run, Task } from './task.ts'

export interface Selection {
  readonly tasks: ReadonlyMap<string, Task>
  readonly methods: readonly Method[]
  readonly seeds: readonly number[]
}

export interface Campaign extends Selection {
  /** `none`, attacks of the catalogue, or paths of attack files. */
  readonly attacks: readonly string[]
  /** The folder that has a folder for each data set. */
  readonly data: string
  /** Whether to repeat finished runs. The journal does not notice a change of medoid's code, or of a task's. */
  readonly repeats?: boolean
  readonly onRun?: (run: Finished) => void
}

export async function measure(campaign: Campaign, journal: Journal): Promise<void> {
  const { tasks, methods, seeds, data, repeats = false, onRun } = campaign
  // A wrong attack or setting must fail before the first run.
  const attacks = await Promise.all(campaign.attacks.map(loadAttack))
  for (const task of tasks.values()) for (const method of methods) task.settings(method)
  const runs = seeds.flatMap((seed) =>
    methods.flatMap((method) =>
      (method.isBaseline ? [noAttack] : attacks).map((one) => ({ seed, method, ...one })),
    ),
  )
  for (const [name, task] of tasks)
    try {
      for (const { seed, method, attack, names } of runs) {
        const key = { task: name, settings: digestOf(task.settings(method)), seed, ...names }
        if (journal.has(key) && !repeats) continue
        const records = { curve: true, rounds: true }
        const outcome = await runTimed(task, { method, seed, attack, records }, data)
        const run = { ...key, method: method.label, ...outcome }
        await journal.add(run)
        onRun?.(run)
      }
    } finally {
      await task.close()
    }
}

export async function runTimed(task: Task, run: Run, data: string) {
  const before = process.cpuUsage()
  const { scriptSeconds = 0, ...outcome } = await (run.method.lacksHonestSite
    ? runWithoutEachSite(task, run, data)
    : task.run(run, data))
  const { user, system } = process.cpuUsage(before)
  return { cpuSeconds: Number(((user + system) / 1e6 + scriptSeconds).toFixed(1)), ...outcome }
}

/** Returns the worst outcome, with the CPU time of all. */
async function runWithoutEachSite(task: Task, run: Run, data: string): Promise<Outcome> {
  const outcomes: Outcome[] = []
  for (let ignoredSite = 0; ignoredSite < task.honestSites; ignoredSite++) {
    const outcome = await task.run({ ...run, ignoredSite }, data)
    if (outcome.score === null) throw new Error(`The run without site ${ignoredSite} ${outcome.failure}`)
    outcomes.push(outcome)
  }
  const worst = outcomes.reduce((one, other) => (Number(other.score) < Number(one.score) ? other : one))
  return { ...worst, scriptSeconds: outcomes.reduce((sum, { scriptSeconds = 0 }) => sum + scriptSeconds, 0) }
}

interface LoadedAttack {
  readonly attack: Attack | undefined
  readonly names: Pick<RunKey, 'attack' | 'source'>
}

const noAttack: LoadedAttack = { attack: undefined, names: { attack: 'none' } }

async function loadAttack(text: string): Promise<LoadedAttack> {
  if (text === 'none') return noAttack
  if (!isScriptPath(text)) return { attack: parseAttack(text), names: { attack: text } }
  const { attack, source } = await readScriptFile(text)
  return { attack, names: { attack: text, source: digestOf(source) } }
}
