/** Takes the class of each picture from the name of a folder. */
import { basename, dirname, extname, join, relative, sep } from 'node:path'
import type { DataSettings } from '../data-settings.ts'
import { dataError } from '../errors.ts'
import { type Finding, listSome, warningFinding } from '../findings.ts'
import { type FoundFiles, namesBelow } from '../parts/find-files.ts'
import { type DataPart, partInName, partNamed } from '../values/part-names.ts'
import { spellingKey } from '../values/spelling.ts'
import { classMatcher } from '../values/terms.ts'

export interface LabelledPicture {
  readonly file: string
  readonly label: string
  readonly isTest: boolean
  /** Pictures with the same key are held out together. */
  readonly key: string
}

export interface LabelledPictures {
  readonly pictures: readonly LabelledPicture[]
  readonly findings: readonly Finding[]
}

export interface PlacedPicture {
  readonly file: string
  readonly part: DataPart | undefined
  /** The folders below the one that all pictures share, without the one that names the part. */
  readonly folders: readonly string[]
}

/**
 * Finds the part to which each picture's folder belongs. The outermost folder marks a part by any word of its name. An
 * inner folder may be a class, so it must be called just `test` or the like, and lie beside a folder `train`.
 */
export function placePictures(
  root: string,
  files: readonly string[],
  settings: DataSettings,
): PlacedPicture[] {
  const paths = namesBelow(root, files).map((names) => names.slice(0, -1))
  const findClass = classMatcher(settings)
  const unlisted = (name = '') => (findClass(name) === undefined ? name : '')
  const outer = paths.map((folders) => partInName(unlisted(folders[0])))
  const trainAt = paths.map((folders) => folders.findIndex((name) => partNamed(unlisted(name)) === 'train'))
  const hasTest = outer.includes('test')
  const depth = hasTest ? 0 : Math.max(0, trainAt.find((at) => at !== -1) ?? 0)
  return paths.map((folders, i) => {
    const named = hasTest ? outer[i] : partNamed(unlisted(folders[depth]))
    // A folder `train` that holds pictures itself, and lies in no class, is a class.
    const part = named === 'train' && folders.length === 1 ? undefined : named
    return { file: files[i] ?? '', part, folders: part === undefined ? folders : folders.toSpliced(depth, 1) }
  })
}

export const isImagesFolder = (name: string): boolean => /^(?:images?|imgs?)$/i.test(name)
const isMasksFolder = (name: string) =>
  /^(?:masks?|labels?|segmentations?|annotations?|gt|ground[-_ ]?truth)$/i.test(name)

/** Returns the masks among `files`: those in a folder `masks` beside a folder `images`, and `x_mask.png` beside `x.png`. */
export function masksAmong(root: string, files: readonly string[]): Set<string> {
  const stemOf = (file: string) => file.slice(0, -extname(file).length)
  const stems = new Set(files.map(stemOf))
  const parentOf = (file: string, isNamed: (name: string) => boolean) => {
    const folders = relative(root, dirname(file)).split(sep)
    const at = folders.findIndex(isNamed)
    return at === -1 ? undefined : join(...folders.slice(0, at))
  }
  const withImages = new Set(
    files.map((file) => parentOf(file, isImagesFolder)).filter((parent) => parent !== undefined),
  )
  return new Set(
    files.filter((file) => {
      const picture = stemOf(file).replace(/[-_. ](?:mask|seg|segmentation)(?:[-_]?\d+)?$/i, '')
      const parent = parentOf(file, isMasksFolder)
      return (
        (picture !== stemOf(file) && stems.has(picture)) || (parent !== undefined && withImages.has(parent))
      )
    }),
  )
}

/**
 * Labels each picture with a folder name. For example, `cat/1.png`, `train/cat/2.png` and `test/cat/3.png` all have the
 * class `cat`. Of nested folders, the level with the classes of the settings counts, or else the outermost.
 *
 * @throws DATA_BAD_PICTURES
 */
export function labelByFolder(
  root: string,
  files: readonly string[],
  settings: DataSettings,
): LabelledPictures {
  const refuse = (reason: string) => dataError({ code: 'DATA_BAD_PICTURES', path: root, reason })
  const masks = masksAmong(root, files)
  const placed = placePictures(
    root,
    files.filter((file) => !masks.has(file)),
    settings,
  )
  const findClass = classMatcher(settings)
  const levelOf = ({ folders }: PlacedPicture) => folders.findIndex((name) => findClass(name) !== undefined)
  const level = placed.map(levelOf).find((at) => at !== -1) ?? 0
  const hasOneFolder = placed.every(({ folders, part }) => folders.length === 0 && part === undefined)
  const pictures = placed.map((picture): LabelledPicture => {
    const { file, part, folders } = picture
    const shared = hasOneFolder ? sharedClass(root, file, findClass) : undefined
    const label = shared ?? folders[levelOf(picture)] ?? folders[level]
    if (label === undefined) {
      const other =
        part === 'test'
          ? '; if its folder is a class and no test data, list it in data.classes or rename the folder'
          : ''
      throw refuse(
        `${file} is not in a folder named after its class; move it, or add a table of file names and classes${other}`,
      )
    }
    if (masks.size > 0 && isImagesFolder(label))
      throw refuse(
        'they have masks and no classes; for segmentation, save images and masks as arrays in an .npz file, and set data.kind to arrays',
      )
    const owner = folders.filter((name) => name !== label && !isImagesFolder(name)).slice(0, 1)
    if (settings.group !== undefined && owner.length === 0)
      throw refuse(
        `data.group is set, but ${file} is not in a folder for its patient; use folders such as CLASS/PATIENT, or a table with that column`,
      )
    const key = settings.group === undefined ? [...folders, basename(file)].join('/') : owner.join()
    return { file, label, isTest: part === 'test', key: spellingKey(key) }
  })
  const maskWarning = `${masks.size} images look like masks, and are left out: ${listSome([...masks])}. Rename them if they are samples.`
  const isDecided = settings.classes.length > 0
  return {
    pictures,
    findings: [
      ...(masks.size > 0 ? [warningFinding(maskWarning)] : []),
      ...(isDecided ? [] : findingsOfLevels(placed)),
    ],
  }
}

/** Returns the class of a data set whose pictures all lie in one folder, as those of a site with one class do. */
function sharedClass(
  root: string,
  file: string,
  findClass: (name: string) => string | undefined,
): string | undefined {
  const folders = relative(root, file).split(sep).slice(0, -1)
  return (
    folders.find((name) => findClass(name) !== undefined) ??
    folders.findLast((name) => partNamed(name) === undefined)
  )
}

/** Warns if the inner folders may be the classes, as in `patient-7/benign/1.png`. */
function findingsOfLevels(placed: readonly PlacedPicture[]): Finding[] {
  const nested = placed.filter(({ folders }) => folders.length > 1 && !isImagesFolder(folders[1] ?? ''))
  const [outer = [], inner = []] = [0, 1].map((depth) => [
    ...new Set(nested.map(({ folders }) => folders[depth] ?? '')),
  ])
  const pairs = new Set(nested.map(({ folders }) => folders.slice(0, 2).join('/')))
  if (inner.length < 2 || pairs.size === inner.length) return []
  return [
    warningFinding(
      `The classes are taken from the outer folders (${listSome(outer)}). If the inner folders (${listSome(inner)}) are the classes, list them under data.classes.`,
    ),
  ]
}

/** Labels the pictures as reading 1 does: by the outermost folder, or by the next one within `train` and `test`. */
export function labelByFirstReading(root: string, { train, test }: FoundFiles): LabelledPictures {
  const foldersOf = (file: string) => relative(root, file).split(sep).slice(0, -1)
  const labelled = (files: readonly string[], depth: number) =>
    files.map((file) => {
      const label = foldersOf(file)[depth]
      if (label !== undefined) return { file, label, isTest: files === test, key: file }
      const reason = `${file} is not in a folder named after its class; move it, rename the folder if it is a class, or add a table of file names and classes`
      throw dataError({ code: 'DATA_BAD_PICTURES', path: root, reason })
    })
  const tested = labelled(test, 1)
  const classes = new Set(tested.map(({ label }) => label))
  const isTrainFolder = (name = '') => /^train(?:ing)?$/i.test(name)
  const isClassFolder = ([first = '', ...inner]: readonly string[]) =>
    !isTrainFolder(first) && (test.length === 0 || classes.has(first) || (first !== '' && inner.length === 0))
  return {
    pictures: [...labelled(train, train.map(foldersOf).some(isClassFolder) ? 0 : 1), ...tested],
    findings: [],
  }
}
