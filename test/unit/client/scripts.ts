/** Starts a client's script against the daemon's real side of the trainer protocol. */
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import type { TestContext } from 'node:test'
import type { ScriptPrivacy, ScriptRunFacts } from '../../../src/model/trainer/messages.ts'
import { TrainerScript, type TrainerScriptOptions } from '../../../src/model/trainer/trainer-script.ts'

export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`

/** With these settings, a private script's gradient is the clipped sum over all its records. */
export const exactSum: ScriptPrivacy = { sampling: 1, noise: 0, clip: 1, records: 1, steps: 1 }

export function assertClose(found: ArrayLike<number>, expected: readonly number[], tolerance = 1e-6): void {
  const isClose = expected.every((value, i) => Math.abs(Number(found[i]) - value) <= tolerance)
  assert.ok(isClose && found.length === expected.length, `found ${Array.from(found)}, expected ${expected}`)
}

export interface StartOptions extends Partial<Omit<TrainerScriptOptions, 'run'>> {
  readonly run?: Partial<ScriptRunFacts>
}

const facts: ScriptRunFacts = {
  phase: 'swarm',
  member: 3,
  name: 'Zurich',
  members: 4,
  shares: undefined,
  steps: 6,
  local: 2,
  frozen: [],
  state: tmpdir(),
  dataset: undefined,
}

export async function startScript(t: TestContext, command: string, { run, ...options }: StartOptions = {}) {
  const lines: string[] = []
  const script = await TrainerScript.start({
    command,
    timeoutMs: undefined,
    onOutput: (line) => lines.push(line),
    signal: new AbortController().signal,
    swarms: async () => ['this-swarm'],
    run: { ...facts, ...run },
    ...options,
  })
  t.after(() => script.stop())
  return {
    script,
    /** Trains one round from `model`. */
    train: (
      model: ArrayLike<number>,
      round = 1,
      more: { last?: true; measure?: true; probe?: true; keepBatches?: true; privacy?: ScriptPrivacy } = {},
    ) =>
      script.train(Float32Array.from(model), { step: round, round, ...more }, async (training) => ({
        model: await training.read(new Float32Array(model.length)),
        report: training.report,
        gradients: await training.readGradients(),
      })),
    /** Resolves with undefined if the script ends well. */
    end: (model: ArrayLike<number>) => script.end(Float32Array.from(model), false),
    /** The values of each line `EVENT [values]` so far. Complete only after the script has ended. */
    told: (event: string): unknown[][] =>
      lines
        .filter((line) => line.startsWith(`${event} [`))
        .map((line) => JSON.parse(line.slice(event.length))),
    warnings: () => lines.filter((line) => line.startsWith('medoid: warning: ')).join('\n'),
  }
}
