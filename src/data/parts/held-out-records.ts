/** Holds out test samples in a private swarm. No record has an influence on where another one goes. */
import { createHmac } from 'node:crypto'
import type { DataSettings } from '../data-settings.ts'
import type { TrainAndTest } from '../local-data.ts'
import { type Dataset, subsetOf } from '../samples.ts'

/** Divides `all` by a keyed hash of each sample's unit, or of its values if it has no unit. */
export async function holdOutRecords(
  all: Dataset,
  key: string,
  { holdout, kind, window }: DataSettings,
): Promise<TrainAndTest> {
  const isChosen = (parts: readonly (string | NodeJS.ArrayBufferView)[]) => {
    const hash = createHmac('sha256', key)
    for (const part of parts) hash.update(part)
    return hash.digest().readUIntBE(0, 6) / 2 ** 48 < holdout
  }
  const valuesOf = async (index: number) => {
    const { inputs, target } = await all.read([index])
    return [...inputs, ...(target ? [target] : [])].map(({ data }) => data)
  }
  const unitOf = await all.readUnits?.()
  const chosenUnits = new Map<string, boolean>()
  const [train, test]: [number[], number[]] = [[], []]
  // Windows of text begin at every token, and no token should be tested twice.
  const stride = kind === 'text' ? window : 1
  for (let index = 0; index < all.size; index++) {
    const unit = unitOf?.(index)
    if (unit === null) continue
    if (unit !== undefined && !chosenUnits.has(unit)) chosenUnits.set(unit, isChosen([unit]))
    const isTest = unit === undefined ? isChosen(await valuesOf(index)) : chosenUnits.get(unit)
    if (!isTest) train.push(index)
    else if (index % stride === 0) test.push(index)
  }
  return { train: subsetOf(all, Uint32Array.from(train)), test: subsetOf(all, Uint32Array.from(test)) }
}
