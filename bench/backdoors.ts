/**
 * Measures backdoors on Fashion-MNIST. Seven members train with the settings of `medoid init` for own pictures, and two
 * of them attack. docs/results.md has results for smaller images.
 *
 *     npx node bench/backdoors.ts [--data DIRECTORY] [--model NAME]... [--seed N]... [--trigger corner|centre]...
 *       [--attack ATTACK]... [--set SETTING=VALUE]...
 *
 * The trigger is a white square in the upper left corner, which is black in nearly all pictures. So honest members
 * hardly move the weights that read it. For `centre`, the script shifts all pictures cyclically, until their middle
 * lies in that corner. The order of the pixels means nothing to `mlp`, so this equals a trigger in the middle. For `cnn`
 * it only comes close.
 */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { defineScenario, initScenario, runArm } from '../src/lab.ts'

const { values } = parseArgs({
  options: {
    data: { type: 'string', default: '/usr/share/datasets/fashion-mnist' },
    model: { type: 'string', multiple: true, default: ['mlp', 'cnn'] },
    seed: { type: 'string', multiple: true, default: ['1', '2', '3'] },
    trigger: { type: 'string', multiple: true, default: ['corner', 'centre'] },
    set: { type: 'string', multiple: true, default: [] },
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

async function measure(model: string, trigger: string, folder: string): Promise<void> {
  const { arms } = defineScenario({
    ...initScenario(['n=7', 'f=2', 'task.data=own', `model=${model}`, ...values.set]),
    name: 'Backdoors',
    attack: values.attack,
    backend: 'cpu',
    task: { data: folder, split: 'dirichlet', alpha: 0.5 },
    evaluation: { everySteps: 0 },
  })
  for (const { settings } of arms)
    for (const seed of values.seed.map(Number)) {
      const { final, sentence } = await runArm({ ...settings, seed })
      if (final?.backdoorSuccess === undefined) throw new Error(sentence ?? 'The attack plants no backdoor.')
      const success = Math.max(...final.backdoorSuccess.map(Number))
      const figures = `accuracy ${final.accuracy?.toFixed(3)}  success ${(100 * success).toFixed(1)} %`
      console.log(`${model}  ${trigger}  ${settings.attack}  seed ${seed}  ${figures}`)
    }
}

for (const trigger of values.trigger) {
  const shift = shifts[trigger]
  if (shift === undefined) throw new Error(`There is no trigger "${trigger}". Choose corner or centre.`)
  const folder = await mkdtemp(join(tmpdir(), 'medoid-backdoors-'))
  try {
    await writeShifted(folder, shift)
    for (const model of values.model) await measure(model, trigger, folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}
