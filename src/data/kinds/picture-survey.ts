/** Looks at picture files before they are used: finds unreadable files, stacks, and values that a model cannot use. */
import { printable } from '../../util/coded-error.ts'
import type { DataSettings } from '../data-settings.ts'
import { printableReason } from '../errors.ts'
import { fingerprintOf } from '../formats/fingerprint.ts'
import { isFirstReading } from '../reading.ts'
import { depthOf, type PictureDepth } from './deep-pictures.ts'
import type { CacheOptions } from './picture-cache.ts'
import { decodedPictures, forEachPicture, type PictureSource } from './picture-source.ts'
import { decodePicture, isOrdinary, type PictureSize, pictureMetadata } from './pictures.ts'

export interface PictureSurvey {
  /** The reason why a file cannot be used, by the file's position. */
  readonly problems: ReadonlyMap<number, string>
  /** A fingerprint of each usable picture; empty unless the survey is thorough. */
  readonly fingerprints: Float64Array
  /** Whether some pictures are read with more than 8 bits. */
  readonly isDeep: boolean
  readonly warnings: readonly string[]
  /** Opens the usable pictures, in the order of their files. */
  open(options: CacheOptions): PictureSource
}

type Settings = PictureSize & Pick<DataSettings, 'normalise'>

/** @param isThorough whether to decode every picture. Otherwise only pictures that can hold NaN are decoded */
export async function surveyPictures(
  files: readonly string[],
  settings: Settings,
  isThorough: boolean,
): Promise<PictureSurvey> {
  const problems = new Map<number, string>()
  const fingerprints: number[] = []
  const depths = new Array<PictureDepth | undefined>(files.length)
  const areOrdinary = new Array<boolean>(files.length).fill(false)
  const stacks: string[] = []
  await forEachPicture(files.length, async (i) => {
    const file = files[i] ?? ''
    try {
      const metadata = await pictureMetadata(file)
      areOrdinary[i] = isOrdinary(metadata)
      if (isThorough || (depthOf(metadata)?.name === 'floating-point' && !isFirstReading(settings))) {
        const pixels = await decodePicture(file, settings, {
          isStrict: isThorough,
          isOrdinary: areOrdinary[i],
        })
        if (pixels instanceof Float32Array && !pixels.every(Number.isFinite))
          throw new Error('it has pixels that are NaN or infinite')
        if (isThorough) fingerprints.push(fingerprintOf(new Uint8Array(pixels.buffer)))
      }
      depths[i] = depthOf(metadata)
      if ((metadata.pages ?? 1) > 1) stacks.push(`${printable(file)} (${metadata.pages} pages)`)
    } catch (cause) {
      problems.set(i, printableReason(cause))
    }
  })
  const usable = files.flatMap((file, i) =>
    problems.has(i) ? [] : [{ file, depth: depths[i], isOrdinary: areOrdinary[i] === true }],
  )
  const groups = [...Map.groupBy(usable, ({ depth }) => depth?.name).values()]
  const warnings = stacks.length === 0 ? [] : [stackWarning(stacks.sort())]
  for (const group of groups) warnings.push(...(await depthWarnings(group, groups.length > 1, settings)))
  const isDeep = !isFirstReading(settings) && usable.some(({ depth }) => depth !== undefined)
  const decode = (i: number) => decodePicture(usable[i]?.file ?? '', settings, usable[i])
  const open = (options: CacheOptions) => decodedPictures(usable.length, settings, decode, options)
  return { problems, fingerprints: Float64Array.from(fingerprints), isDeep, warnings, open }
}

function stackWarning(stacks: readonly string[]): string {
  return `${stacks.length} images are stacks, such as ${stacks[0]}, and only their first page is read. Save volumes as one array with data.kind arrays, or read them in a script with --trainer.`
}

/** The range of values is measured on at most this many pictures of each depth. */
const measuredPictures = 32

/** Returns a warning if the values of pictures with the same depth are far from the range 0 to 1. */
async function depthWarnings(
  pictures: readonly { readonly file: string; readonly depth: PictureDepth | undefined }[],
  isMixed: boolean,
  settings: Settings,
): Promise<string[]> {
  const { file, depth } = pictures[0] ?? {}
  if (file === undefined || depth === undefined) return []
  const subject = `${pictures.length} ${depth.name} images, such as ${printable(file)},`
  if (isFirstReading(settings))
    return depth.name === '16-bit'
      ? []
      : [
          `${subject} are clipped to the range of a byte, because this swarm or model has data.reading 1. Convert them to 8 bits.`,
        ]
  let [lowest, highest] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
  const count = Math.min(measuredPictures, pictures.length)
  await forEachPicture(count, async (i) => {
    const picture = pictures[Math.floor((i * pictures.length) / count)]
    for (const value of await decodePicture(picture?.file ?? '', settings).catch(() => [])) {
      lowest = Math.min(lowest, value / 255)
      highest = Math.max(highest, value / 255)
    }
  })
  const extent = Math.max(highest, -lowest)
  // 12 bits in a file of 16 bits reach 1/16.
  if (lowest > highest || (extent > 0.1 && extent < 2) || (settings.normalise === 'all' && !isMixed))
    return []
  const remedy = isMixed
    ? 'The other images have a different bit depth: save all with the same depth and range'
    : 'Set data.normalise to all'
  const range = `${Number(lowest.toPrecision(2))} to ${Number(highest.toPrecision(2))}`
  return [`${subject} have the range ${range}, where black is 0 and white is 1. ${remedy}.`]
}
