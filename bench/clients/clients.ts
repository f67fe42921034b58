/**
 * The time of a round with each client, for a script that trains nothing.
 *
 *     npx node bench/clients/clients.ts [PARAMETERS]
 *
 * PYTHON names an interpreter with PyTorch. The scripts in TensorFlow.js need `medoid install tensorflow`, or else
 * `test/scenarios/tensorflow/run` with this file, which builds the binding for the CPU.
 */
import { join } from 'node:path'
import { TrainerScript } from '../../src/model/trainer/trainer-script.ts'
import { quoted } from '../../test/unit/client/scripts.ts'

const parameters = Number(process.argv[2] ?? 10_000_000)
const [warmUpRounds, rounds] = [3, 21]

const commandOf = (program: string, file: string, ...words: readonly string[]) =>
  [program, join(import.meta.dirname, file), `${parameters}`, ...words].map(quoted).join(' ')
const commands = {
  'Python, PyTorch': commandOf(process.env.PYTHON ?? 'python3', 'idle.py'),
  'TypeScript, tfjs-node-gpu': commandOf(process.execPath, 'idle.mjs', 'layers'),
  'TypeScript, typed arrays': commandOf(process.execPath, 'idle.mjs', 'arrays'),
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Returns the means of a round. The daemon writes the model, waits for the script, and checks its result. */
async function measure(command: string) {
  const script = await TrainerScript.start({
    command,
    timeoutMs: undefined,
    onOutput: () => {},
    signal: new AbortController().signal,
    environment: { OMP_NUM_THREADS: '1' },
  })
  try {
    const model = await script.readFirstModel()
    const round = (step: number) =>
      script.train(model, { step, round: step }, async ({ report }) => ({
        wall: performance.now(),
        daemon: cpuMs(),
        script: report.metrics.cpuMs ?? Number.NaN,
      }))
    for (let step = 1; step < warmUpRounds; step++) await round(step)
    const first = await round(warmUpRounds)
    let last = first
    for (let step = 1; step <= rounds; step++) last = await round(warmUpRounds + step)
    const mean = (clock: keyof typeof first) => (last[clock] - first[clock]) / rounds
    return {
      'round, wall': mean('wall'),
      'round, CPU': mean('daemon') + mean('script'),
      'script, CPU': mean('script'),
    }
  } finally {
    await script.stop()
  }
}

const table: Record<string, Record<string, string>> = {}
let python: Readonly<Record<string, number>> | undefined
for (const [name, command] of Object.entries(commands)) {
  const times = await measure(command)
  python ??= times
  const cells = Object.entries(times).map(([clock, ms]) => [
    clock,
    `${ms.toFixed(0)} ms, ratio ${(ms / (python?.[clock] ?? Number.NaN)).toFixed(2)}`,
  ])
  table[name] = Object.fromEntries(cells)
}
console.log(`${parameters.toLocaleString('en')} parameters, means of ${rounds} rounds`)
console.table(table)
