/** Reads small data sets as a private member does, and writes pictures and arrays for them. */
import sharp from 'sharp'
import { dataSettings } from '../../../src/data/data-settings.ts'
import { declaredFacts } from '../../../src/data/declared-facts.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { emptySummary } from '../../../src/data/shared-facts.ts'
import { openSamples } from '../../../src/model/training/open-training.ts'
import { rowsIn, type Settings } from './saved-files.ts'

export interface PrivateSample {
  readonly side: 'train' | 'test'
  /** The patient of a training sample. */
  readonly unit: string | undefined
  readonly values: readonly (number | string)[]
}

/** @param isolated false reads as a run does that an earlier release began */
export async function readPrivately(
  source: string,
  given: Settings,
  isolated = true,
): Promise<PrivateSample[]> {
  const samples = dataSettings.parse(given)
  const facts = declaredFacts(samples) ?? emptySummary
  const opened = await openSamples({ source, samples, facts, isolated, heldOutKey: 'key' })
  try {
    const unitOf = await opened.train.readUnits?.()
    const train = (await rowsIn(opened.train)).flatMap((values, i) => {
      const unit = unitOf?.(i)
      return unit === null ? [] : [{ side: 'train', unit, values } as const]
    })
    const test = (await rowsIn(opened.test)).map(
      (values) => ({ side: 'test', unit: undefined, values }) as const,
    )
    return [...train, ...test]
  } finally {
    await opened.close()
  }
}

export const greyPicture = (grey: number) =>
  sharp(Buffer.of(grey), { raw: { width: 1, height: 1, channels: 1 } })
    .png()
    .toBuffer()

export const floatArray = (shape: readonly number[], values: readonly number[]) =>
  Buffer.concat([encodeNpyHeader('<f4', shape), new Uint8Array(Float32Array.from(values).buffer)])
