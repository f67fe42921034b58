/** Tasks in which each simulated member runs a file of the folder `scripts`, as it would run a user's `trainer`. */
import { resolve } from 'node:path'
import { defineScenario, runArm } from '../../src/lab.ts'
import { quoteWord } from '../../src/util/shell-command.ts'
import { makeSocketDirectory, type TemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { ForkServer } from './fork-server.ts'
import type { Method } from './methods.ts'
import { scriptPath } from './python.ts'
import { RoundRecorder } from './round-recorder.ts'
import { type ScriptSwarmOptions, scriptSettings } from './script-settings.ts'
import type { Outcome, Run, Task } from './task.ts'

export interface TrainerOptions extends ScriptSwarmOptions {
  /** @default train.py */
  readonly script?: string
  /** A network that the script knows. */
  readonly network: string
  /** Further flags of the script, by their names. */
  readonly flags?: Readonly<Record<string, number>>
  /** Further modules that the network needs, and that are slow to import. */
  readonly imports?: readonly string[]
}

/** PyTorch's optimisers import `_dynamo`. */
const slowImports = ['numpy.random', 'torch', 'torch._dynamo']

export class TrainerTask implements Task {
  readonly #options: TrainerOptions
  #folder: TemporaryDirectory | undefined
  #server: ForkServer | undefined

  constructor(options: TrainerOptions) {
    this.#options = options
  }

  get honestSites(): number {
    return this.#options.n - this.#options.f
  }

  settings(method: Method) {
    return scriptSettings(this.#options, method)
  }

  async run(run: Run, data: string): Promise<Outcome> {
    this.#folder ??= await makeSocketDirectory('medoid-robustness-')
    const settings = this.#armSettings(run, data, this.#commandOf(run, this.#folder.path))

    await using observer = run.records.rounds ? new RoundRecorder() : undefined
    const secondsBefore = await this.#scriptSeconds()
    const result = await runArm(settings, { directory: this.#folder.path, observer })
    const scriptSeconds = (await this.#scriptSeconds()) - secondsBefore

    const { outcome, sentence, final, steps, attackers = [], warnings = [] } = result
    if (outcome === 'refused') throw new Error(`The simulator refuses the run: ${sentence}`)

    const points = final ? [...result.curve, { ...final, step: steps }] : result.curve
    return {
      score: final?.accuracy ?? null,
      ...(outcome !== 'done' && { failure: `${outcome}: ${sentence}` }),
      ...(final?.model && { model: final.model.slice(0, 16) }),
      curve: points.map(({ step, accuracy }) => [step, accuracy ?? 0]),
      attackers,
      warnings,
      rounds: observer?.rounds ?? [],
      scriptSeconds,
    }
  }

  async close(): Promise<void> {
    await this.#server?.close()
    await this.#folder?.remove()
    this.#server = undefined
    this.#folder = undefined
  }

  #commandOf(run: Run, folder: string): string {
    const { script = 'train.py', imports = [] } = this.#options
    const words = this.#argumentsOf(run)
    if (script.endsWith('.ts'))
      return [process.execPath, scriptPath(script), ...words].map((word) => quoteWord(word)).join(' ')

    this.#server ??= new ForkServer(folder, [...slowImports, ...imports])
    return this.#server.command(script, words)
  }

  /** Counts only scripts in Python. */
  async #scriptSeconds(): Promise<number> {
    return (await this.#server?.cpuSeconds()) ?? 0
  }

  #argumentsOf({ method, ignoredSite }: Run): string[] {
    const { network, n, balanced, flags = {} } = this.#options
    return [
      network,
      `--sites=${n}`,
      ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      ...(balanced ? ['--balanced'] : []),
      ...(method.sites === 'pooled' ? ['--pooled'] : []),
      ...(ignoredSite === undefined ? [] : [`--without=${ignoredSite}`]),
    ]
  }

  #armSettings({ method, seed, attack, records }: Run, data: string, trainer: string) {
    const { folder, f: attackers, scoredEvery = 2 } = this.#options
    const { edition, n, f, training, agreement, synchrony, lookupTables } = this.settings(method)

    const [arm] = defineScenario({
      name: 'robustness',
      defaults: 'plain',
      ...{ edition, n, f, training, agreement, synchrony, lookupTables },
      trainer,
      task: { data: resolve(data, folder) },
      byzantine: attack === undefined ? 0 : attackers,
      attack: attack ?? 'none',
      evaluation: { everySteps: records.curve ? scoredEvery : 0 },
      outsideProof: true,
    }).arms
    if (arm === undefined) throw new Error('The scenario has no arm.')
    return { ...arm.settings, seed }
  }
}
