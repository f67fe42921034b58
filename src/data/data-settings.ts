/**
 * The `data` section of a swarm file. It defines what a sample is, for all members. It contains no paths: each member
 * chooses its own directory, so a founder cannot make other machines open files.
 */
import * as z from 'zod'
import {
  choiceSetting,
  describeAllowed,
  numberSetting,
  setting,
  wholeSetting,
} from '../util/settings-table.ts'
import type { Reading } from './reading.ts'

/** YAML reads the names in `target: 14` and `classes: [0, 1]` as numbers. */
const name = describeAllowed(
  'a name of 1 to 256 characters',
  z.union([z.string().regex(/^\P{C}{1,256}$/u), z.number().transform(String)]),
)
const names = describeAllowed('a list of names', z.array(name).max(100_000))
const column = z.string().regex(/^\P{C}{1,256}$/u)

export const dataSettings = z
  .strictObject({
    kind: setting(
      'The kind of sample. images: an image and its class. table: a row of numbers and categories. text: a piece of text, to predict the next token. arrays: NumPy arrays.',
      choiceSetting('images', 'table', 'text', 'arrays').default('images'),
    ),
    target: setting(
      'The column or array to predict. For images listed in a table of file names: the column with their classes.',
      name.default('label'),
    ),
    predict: setting(
      'The kind of target. class: classification. number: regression.',
      choiceSetting('class', 'number').default('class'),
    ),
    classes: setting(
      "The classes, in the order of the model's outputs. If empty: the founder's classes, sorted.",
      names.default([]),
    ),
    merge: setting(
      'Classes that consist of several values of the target, such as {healthy: [0], ill: [1, 2, 3, 4]}.',
      describeAllowed(
        'a mapping from classes to lists of values',
        z.record(z.string().regex(/^\P{C}{1,256}$/u), names),
      ).optional(),
    ),
    inputs: setting(
      'For tables and arrays: columns or arrays to learn from. If empty: all except the target.',
      names.default([]),
    ),
    categories: setting(
      'For tables: columns that hold categories although they look like numbers, such as postcodes.',
      names.default([]),
    ),
    scales: setting(
      "For tables: each numeric column with its rough centre and spread (mean and standard deviation), such as {age: [60, 15]}. With scales or levels, only their columns are inputs, members exchange no statistics, and scaled inputs are kept between -5 and 5. 'medoid data --draft' drafts both.",
      describeAllowed(
        'a mapping from columns to a centre and a spread above 0',
        z.record(column, z.tuple([z.number().min(-1e30).max(1e30), z.number().min(1e-30).max(1e30)])),
      ).optional(),
    ),
    levels: setting(
      'For tables: each column of categories with its categories, such as {sex: [f, m]}. Other values count as unknown.',
      describeAllowed('a mapping from columns to lists of categories', z.record(column, names)).optional(),
    ),
    exact: setting(
      'Columns of categories or classes in which every spelling is a value of its own, such as the genotypes AA, Aa and aa.',
      names.optional(),
    ),
    encoding: setting(
      'For tables: the encoding of categories. index: whole numbers in a second input, for embeddings. one-hot: columns of 0 and 1 beside the numeric columns.',
      choiceSetting('index', 'one-hot').default('index'),
    ),
    height: setting(
      'For images: height in pixels. Images of another size are resized.',
      wholeSetting(1, 4096).default(28),
    ),
    width: setting('For images: width in pixels.', wholeSetting(1, 4096).default(28)),
    channels: setting(
      'For images: 1 for grey, 3 for colour.',
      describeAllowed('1 or 3', z.literal([1, 3])).default(1),
    ),
    normalise: setting(
      'The inputs to scale to mean 0 and standard deviation 1, with statistics that the members agree on. numbers: numeric columns of tables; pixels stay between 0 and 1. all: also pixels, per channel. arrays: arrays, and their target if it is a number. none: no inputs.',
      choiceSetting('numbers', 'all', 'arrays', 'none').default('numbers'),
    ),
    tokens: setting(
      'For text: the kind of token. bytes: the 256 byte values. characters: all characters that more than f members have. words: subwords, learnt from the texts of the members by byte-pair encoding.',
      choiceSetting('bytes', 'characters', 'words').default('characters'),
    ),
    vocabulary: setting('For text: the maximum vocabulary size.', wholeSetting(16, 65_536).default(1024)),
    window: setting('For text: tokens in a sample.', wholeSetting(1, 1_048_576).default(128)),
    holdout: setting(
      'The fraction of its samples that a member holds out for testing, if its data have no test set.',
      numberSetting(0, 0.9).default(0.1),
    ),
    group: setting(
      'A column, such as a patient id, whose samples are held out together. It is not an input. For images in folders: folder. none: each row is a patient of its own, whatever the columns are called.',
      name.optional(),
    ),
    decimal: setting(
      'For tables: the decimal mark of a number such as 3.900, if its file does not show it. In a private swarm, also if it does.',
      choiceSetting('point', 'comma').optional(),
    ),
    charset: setting(
      'It has no effect, because tables must be in UTF-8. A stored run keeps the value in its id.',
      describeAllowed('a name', z.string().max(256)).optional(),
    ),
    reading: setting(
      'The version of the rules by which files become samples. A swarm and its models keep the version that they began with. If absent: the newest.',
      describeAllowed('1 or 2', z.literal([1, 2])).optional(),
    ),
  })
  .prefault({})

export type DataSettings = z.infer<typeof dataSettings>

/** The settings with the member's own choices, as the readers get them. */
export type ReaderSettings = DataSettings &
  Reading & {
    /** Whether rows without a value of `group` are left out. */
    readonly needsGroup?: boolean | undefined
    /** Whether the setting `group` is `none`. The readers then get no `group`. */
    readonly isUngrouped?: boolean | undefined
  }

/** Returns the column or folder whose samples belong together, if there is one. */
export const groupColumn = ({ group }: Pick<DataSettings, 'group'>): string | undefined =>
  group === 'none' ? undefined : group

export const readerSettings = (settings: DataSettings): ReaderSettings => ({
  ...settings,
  group: groupColumn(settings),
  isUngrouped: settings.group === 'none',
})

/**
 * Whether the task is classification: always for images, never for text. For tables and arrays, the setting
 * `data.predict` must be `class`.
 */
export function predictsClass({ kind, predict }: DataSettings): boolean {
  return kind === 'images' || (kind !== 'text' && predict === 'class')
}

/** The largest number of classes that `fitsBuiltInModels` accepts: as many as MNIST has. */
const maxClasses = 10

/**
 * The settings for MNIST. If a member brings its own data to an MNIST swarm, the data must match these settings. Such a
 * swarm signs no reading, so its reading cannot change.
 */
export const mnistSettings: DataSettings = dataSettings.parse({
  reading: 1,
  classes: Array.from({ length: maxClasses }, (_, digit) => `${digit}`),
})

/** Checks the settings and fills in the defaults. Without an argument, returns the settings for MNIST. */
export function parseDataSettings(given: z.input<typeof dataSettings> = mnistSettings): DataSettings {
  return dataSettings.parse(given)
}

/** Whether the samples are like MNIST's: grey pictures of 28 x 28 pixels, not normalised, with 2 to 10 classes. */
export function fitsBuiltInModels({
  kind,
  height,
  width,
  channels,
  normalise,
  classes,
}: DataSettings): boolean {
  const isPicture = kind === 'images' && height === 28 && width === 28 && channels === 1
  return isPicture && normalise !== 'all' && classes.length >= 2 && classes.length <= maxClasses
}
