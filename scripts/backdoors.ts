/**
 * Measures backdoors on Fashion-MNIST, with and without the clamp. Seven members train `mlp` with the defaults for own
 * data, and two of them attack. docs/RESULTS.md has the results.
 *
 *     npx node scripts/backdoors.ts [--data DIRECTORY] [--rounds N] [--seed N]... [--trigger corner|centre]...
 *       [--rule RULE]... [--attack ATTACK]...
 *
 * The trigger is a white square in the upper left corner, which is black in nearly all pictures. So honest members
 * hardly move the weights that read it. For `centre`, the script shifts all pictures cyclically, until their middle
 * lies in that corner. The order of the pixels means nothing to `mlp`, so this equals a trigger in the middle.
 */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { untunedTraining } from '../src/commands/swarm/local-steps-training.ts'
import { defineScenario, runArm } from '../src/lab.ts'

const { values } = parseArgs({
  options: {
    data: { type: 'string', default: '/usr/share/datasets/fashion-mnist' },
    rounds: { type: 'string', default: `${untunedTraining(true).steps}` },
    seed: { type: 'string', multiple: true, default: ['1', '2', '3'] },
    trigger: { type: 'string', multiple: true, default: ['corner', 'centre'] },
    rule: { type: 'string', multiple: true, default: ['arc>caf', 'arc>caf>clamp'] },
    // With scale=0 the attackers send the honest mean, which shows how often the trigger works by chance.
    attack: {
      type: 'string',
      multiple: true,
      default: ['bounded-backdoor:scale=0', 'bounded-backdoor', 'edge-backdoor'],
    },
  },
})

const shifts: Readonly<Record<string, number>> = { corner: 0, centre: 12 }
const side = 28
const headerBytes = 16

/** Unpacks the four IDX files into `folder`, and moves each picture `shift` pixels up and to the left, cyclically. */
async function writeShifted(folder: string, shift: number): Promise<void> {
  for (const name of await readdir(values.data)) {
    const file = gunzipSync(await readFile(join(values.data, name)))
    if (name.includes('images')) shiftPictures(file.subarray(headerBytes), shift)
    await writeFile(join(folder, name.replace(/\.gz$/, '')), file)
  }
}

function shiftPictures(pixels: Uint8Array, shift: number): void {
  for (let start = 0; start < pixels.length; start += side * side) {
    const picture = Uint8Array.from(pixels.subarray(start, start + side * side))
    for (let k = 0; k < picture.length; k++) {
      const [row, column] = [(Math.floor(k / side) + shift) % side, (k + shift) % side]
      pixels[start + k] = picture[row * side + column] as number
    }
  }
}

async function measure(trigger: string, folder: string): Promise<void> {
  const { arms } = defineScenario({
    ...{ name: 'Backdoors', n: 7, f: 2, attack: values.attack, backend: 'cpu' },
    task: { data: folder, split: 'dirichlet', alpha: 0.5 },
    training: { ...untunedTraining(true), steps: Number(values.rounds) },
    agreement: { protocol: 'local-steps', rule: values.rule },
    evaluation: { everySteps: 0 },
  })
  for (const { settings } of arms)
    for (const seed of values.seed.map(Number)) {
      const { final, sentence } = await runArm({ ...settings, seed })
      if (final?.backdoorSuccess === undefined) throw new Error(sentence ?? 'The attack plants no backdoor.')
      const success = Math.max(...final.backdoorSuccess.map(Number))
      const figures = `accuracy ${final.accuracy?.toFixed(3)}  success ${(100 * success).toFixed(1)} %`
      console.log(`${trigger}  ${settings.agreement.rule}  ${settings.attack}  seed ${seed}  ${figures}`)
    }
}

for (const trigger of values.trigger) {
  const shift = shifts[trigger]
  if (shift === undefined) throw new Error(`There is no trigger "${trigger}". Choose corner or centre.`)
  const folder = await mkdtemp(join(tmpdir(), 'medoid-backdoors-'))
  try {
    await writeShifted(folder, shift)
    await measure(trigger, folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}
