/**
 * Opens the first model of a run that 0.13.0 or an earlier release has founded. An exchanged tensor that the script
 * computes from the common statistics, such as the buffer of a scaling layer, has placeholders there. Each member replaces
 * them by its own script's values.
 */
import * as z from 'zod'
import type { Layout } from '../../model/flatten.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { hasPlaceholderModel } from '../../settings/swarm-file/outline.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { jsonFile, readIfExists } from '../state/stored-file.ts'
import { statisticsPath } from './script-statistics.ts'

const statisticsTensorsSchema = z.array(
  z.object({ name: z.string(), placeholders: z.array(z.number()), values: z.array(z.number()) }),
)
type StatisticsTensors = z.infer<typeof statisticsTensorsSchema>

/** A script may add a small number to a deviation before it divides. */
const isZeroOrOne = (value: number) => Math.abs(value) < 1e-3 || Math.abs(Math.abs(value) - 1) < 1e-3

/** Random weights may differ between two starts too. But they are neither all equal, nor all 0 or 1. */
function holdsStatistics(provisional: Float32Array, final: Float32Array): boolean {
  if (provisional.every((value, i) => value === final[i])) return false
  if (provisional.length > 1 && provisional.every((value) => value === provisional[0])) return true
  // A random mask has only zeros and ones in both starts.
  return provisional.every(isZeroOrOne) && (final.length === 1 || !final.every(isZeroOrOne))
}

/** Compares the signed model with that of a start with the common statistics. */
export function findStatisticsTensors(
  layout: Layout,
  provisional: Float32Array,
  final: Float32Array,
): StatisticsTensors {
  return layout.flatMap(({ name, start, end }) => {
    const [before, after] = [provisional.subarray(start, end), final.subarray(start, end)]
    return holdsStatistics(before, after) ? { name, placeholders: [...before], values: [...after] } : []
  })
}

/** Replaces the placeholders in `model`. A tensor with other values, such as trained `weights`, stays as it is. */
export function fillStatisticsTensors(layout: Layout, model: Float32Array, tensors: StatisticsTensors): void {
  const byName = new Map(tensors.map((tensor) => [tensor.name, tensor]))
  for (const { name, start, end } of layout) {
    const { placeholders, values } = byName.get(name) ?? {}
    const tensor = model.subarray(start, end)
    if (values?.length === tensor.length && tensor.every((value, i) => value === placeholders?.[i]))
      tensor.set(values)
  }
}

const tensorsFile = (data: string) =>
  jsonFile(
    data,
    'medoid-statistics-tensors.json',
    z.object({ run: z.string(), tensors: statisticsTensorsSchema }),
  )

const tensorsKey = async (data: string, { firstModel }: SwarmSettings) =>
  toHex(sha256(firstModel, (await readIfExists(statisticsPath(data))) ?? ''))

/** Returns the tensors that held the stored statistics at the first start, if there were any. */
export async function readStatisticsTensors(
  data: string,
  settings: SwarmSettings,
): Promise<StatisticsTensors | undefined> {
  const stored = await tensorsFile(data).read()
  return stored !== undefined && stored.run === (await tensorsKey(data, settings))
    ? stored.tensors
    : undefined
}

/** Call this once the script has the swarm's first model. */
export async function fillPlaceholders(
  script: Trainer,
  {
    data,
    settings,
    hasBegun,
  }: { readonly data: string; readonly settings: SwarmSettings; readonly hasBegun: boolean },
): Promise<void> {
  if (!hasPlaceholderModel(settings)) return
  const model = await script.parameters()
  let tensors = await readStatisticsTensors(data, settings)

  // A script that has trained may start from its checkpoint, and `weights` are no model of a start.
  if (tensors === undefined && !hasBegun && settings.weights === 'none' && settings.continues === undefined) {
    tensors = findStatisticsTensors(script.layout, model, (await script.readBuiltModel()) ?? model)
    if (tensors.length > 0) await tensorsFile(data).write({ run: await tensorsKey(data, settings), tensors })
  }
  if (!tensors?.length) return
  fillStatisticsTensors(script.layout, model, tensors)
  await script.load(model, { isLent: true })
}
