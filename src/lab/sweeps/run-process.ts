/** A process of `medoid simulate`: takes one run after another from its parent, and returns the results. */
import { createWriteStream } from 'node:fs'
import { finished } from 'node:stream/promises'
import { setFlagsFromString } from 'node:v8'
import { digestOfModule } from '../../util/code-inputs.ts'
import { selectRuns } from '../report/runs.ts'
import type { CurvePoint } from '../results.ts'
import type { ArmResult, RunArmOptions } from '../runs/run-arm.ts'
import { readScenarioFile, type ScenarioFile } from './scenario-file.ts'
import { runArmOfSweep, type SweepScriptOptions } from './scripts/run-any-arm.ts'

/** Asks a child process of `medoid simulate` to run one arm with one seed. */
export interface RunRequest {
  /** The scenario file. */
  readonly path: string
  /** What the parent has read: the scenario's `source`, and the digests of the user's modules by path. */
  readonly version: { readonly source: string; readonly files: Readonly<Record<string, string>> }
  readonly arm: number
  readonly seed: number
  /** The file to which the log of all message deliveries is written. If absent, no log is written. */
  readonly trace?: string | undefined
  readonly scripts?: SweepScriptOptions | undefined
}

/** A child process's message to `medoid simulate`: the progress of a run, its result, or its error. */
export type RunReply =
  | { readonly kind: 'step'; readonly step: number }
  | { readonly kind: 'point'; readonly point: CurvePoint }
  | { readonly kind: 'notice'; readonly sentence: string }
  | { readonly kind: 'result'; readonly result: ArmResult }
  | { readonly kind: 'failed'; readonly message: string }

/** Steps between two progress messages. A script's steps are slow, so each is reported. */
const progressEverySteps = 5

/** The scenario is read once, so that an edit during the sweep does not reach this process. */
let scenarioFile: ScenarioFile | undefined

/** Rejects if the files differ from those that the parent has read: it would store the result under a wrong digest. */
async function readUnchanged({ path, version }: RunRequest): Promise<ScenarioFile> {
  const changed = (name: string) =>
    new Error(`${name} has changed since the sweep began. Repeat the command.`)
  const file = await readScenarioFile(path)
  for (const [name, digest] of Object.entries(version.files))
    if ((await digestOfModule(name)) !== digest) throw changed(name)
  if (file.source !== version.source) throw changed(path)
  return file
}

async function run(request: RunRequest): Promise<ArmResult> {
  const { arm, seed, trace } = request
  scenarioFile ??= await readUnchanged(request)
  const { scenario, source } = scenarioFile
  const [chosen] = selectRuns(scenario, source, { arm, seed })
  if (chosen === undefined) throw new RangeError(`there is no arm ${arm}`)

  // A run with scripts makes few objects, but V8's young generation would still grow to 64 MB.
  if (chosen.settings.trainer !== undefined) setFlagsFromString('--semi-space-growth-factor=1')

  const file = trace === undefined ? undefined : createWriteStream(trace)
  const options: RunArmOptions = {
    ...request.scripts,
    onStep: (step) => {
      if (chosen.settings.trainer !== undefined || step % progressEverySteps === 0)
        tell({ kind: 'step', step })
    },
    onPoint: (point) => tell({ kind: 'point', point }),
    ...(file === undefined ? {} : { onTrace: (line) => void file.write(`${line}\n`) }),
  }
  const onNotice = (sentence: string) => tell({ kind: 'notice', sentence })
  const result = await runArmOfSweep(chosen.settings, options, { ...request.scripts, onNotice })
  file?.end()
  if (file !== undefined) await finished(file)
  return result
}

function tell(reply: RunReply): void {
  process.send?.(reply)
}

process.on('message', (request: RunRequest) => {
  // The open channel would keep this process waiting forever for a user's promise that never settles.
  process.channel?.unref()
  run(request)
    .finally(() => process.channel?.ref())
    .then(
      (result) => tell({ kind: 'result', result }),
      (error: unknown) =>
        tell({ kind: 'failed', message: error instanceof Error ? error.message : `${error}` }),
    )
})
// Ctrl-C and the end of the terminal also reach this process. The parent decides when it ends.
for (const signal of ['SIGINT', 'SIGHUP', 'SIGUSR2']) process.on(signal, () => {})
process.on('disconnect', () => process.exit())
