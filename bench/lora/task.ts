/** The task of the LoRA benchmark: to train the 2.1 million adapter weights of a GPT with 101 million parameters. */
import { execFileSync } from 'node:child_process'
import { symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'

const pathOf = (file: string) => fileURLToPath(new URL(file, import.meta.url))
export const cli = pathOf('../../src/cli.ts')
export const dataset = pathOf('../../docs/SETTINGS.md')

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '4' },
    mbit: { type: 'string' },
    model: { type: 'string' },
  },
})
export const members = Number(values.members)
/** The speed of each member's line in each direction. Undefined if it has no limit. */
export const mbit = values.mbit === undefined ? undefined : Number(values.mbit)
const rounds = 6
const localSteps = 2

/** All deadlines and time limits have their defaults. */
const settings = [
  ...['model=model.onnx', 'training.train=["*lora*"]', `training.steps=${rounds}`, 'training.batch=1'],
  ...['task.data=own', 'data.kind=text', 'data.tokens=bytes', 'data.window=16', 'data.holdout=0.002'],
  ...[`n=${members}`, `agreement.protocol=local-steps:local=${localSteps}`],
  ...['evaluation.everySteps=0', 'saveEverySteps=0', 'task.split=iid'],
]

/** Writes model.onnx and swarm.yaml. Without `--model`, PyTorch makes the model (Debian: python3-torch). */
export function writeTask(directory: string): void {
  const file = join(directory, 'model.onnx')
  if (values.model) symlinkSync(resolve(values.model), file)
  else execFileSync('/usr/bin/python3', [pathOf('model.py'), file])
  const set = settings.flatMap((setting) => ['--set', setting])
  execFileSync(process.execPath, [cli, 'init', 'swarm.yaml', '--data', 'peer-1', ...set], { cwd: directory })
}

export const seconds = (ms: number): string => (ms / 1000).toFixed(1)

/** Formats times in milliseconds as `compute 1.2, rule 0.3`, in seconds. */
export const secondsByPart = (parts: Iterable<readonly [string, number]>): string =>
  Array.from(parts, ([part, ms]) => `${part} ${seconds(ms)}`).join(', ')
