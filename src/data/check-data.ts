/** Checks a member's data before training. Each finding of the report says what to do about it. */
import { isCodedError, printable } from '../util/coded-error.ts'
import { numericTargetAdvice, publicClassesAdvice } from './common/class-advice.ts'
import { type DataSettings, groupColumn } from './data-settings.ts'
import {
  type Finding,
  errorFinding as failure,
  inQuotes,
  listSome as list,
  loggable,
  maxListed,
  warningFinding as warning,
} from './findings.ts'
import { countDuplicates } from './formats/fingerprint.ts'
import { medicalRemedy } from './formats/medical-formats.ts'
import type { LocalData, LocalDataOptions, PartSurvey } from './local-data.ts'
import { openLocalData } from './open-data.ts'
import {
  areTestFiles,
  findingOfMostlyTestData,
  findingsOfDoubtfulNames,
  findingsOfExternalNames,
  findingsOfOnlyTestData,
  sortFiles,
} from './parts/find-files.ts'
import { redactFindings } from './redact.ts'
import { findingsOfCodedClasses } from './tables/missing-codes.ts'
import { expectedColumns } from './values/table-reader.ts'

export interface PartReport {
  /** Without the rows that lack a target. */
  readonly samples: number
  /** The classes with their numbers of samples, the most frequent class first. */
  readonly classes: readonly { readonly name: string; readonly samples: number }[]
}

/** The report as plain data, which `medoid data --json` prints. */
export interface DataReport {
  readonly path: string
  readonly kind: DataSettings['kind']
  readonly train?: PartReport
  readonly test?: PartReport
  readonly findings: readonly Finding[]
}

/** Checks the data at `path`. Problems with the data become findings in the report, not errors. */
export async function checkData(
  settings: DataSettings,
  path: string,
  options: LocalDataOptions = { isThorough: true },
): Promise<DataReport> {
  try {
    return await inspectData(settings, path, options)
  } catch (error) {
    if (!isCodedError(error)) throw error
    return { path, kind: settings.kind, findings: [{ level: 'error', text: error.message }] }
  }
}

/** Opens the data at `path`, and returns the report on them. @throws DATA_* */
export async function inspectData(
  settings: DataSettings,
  path: string,
  { isRedacted = false, isAdmitted = false, ...options }: LocalDataOptions & ReportOptions,
): Promise<DataReport> {
  const data = await openLocalData(settings, path, options)
  await data.close()
  return reportData(data, settings, path, { isRedacted, isAdmitted })
}

export interface ReportOptions {
  /** Whether the findings must quote no record. @default false */
  readonly isRedacted?: boolean
  /** Whether the member has been admitted with these data, so that its run must go on. @default false */
  readonly isAdmitted?: boolean
}

/** Returns the report on data that have been opened. */
export async function reportData(
  { train, test }: Pick<LocalData, 'train' | 'test'>,
  settings: DataSettings,
  path: string,
  { isRedacted = false, isAdmitted = false }: ReportOptions = {},
): Promise<DataReport> {
  const { read = [], ignored = [] } = path === 'mnist' ? {} : await sortFiles(path, settings)
  const { tables = [] } = train
  const unread = ignored.filter((file) => !tables.includes(file))
  const isAllTest = !test && (areTestFiles(path, read) || areTestFiles(path, tables))
  const isMostlyTest = test !== undefined && test.samples > train.samples && settings.holdout < 1
  const findings = [
    ...(await findingsOfIgnored(unread, settings)),
    ...(isAllTest ? findingsOfOnlyTestData(settings) : []),
    ...(test && settings.holdout < 1
      ? findingsOfDoubtfulNames(path, settings.kind === 'images' ? tables : read, settings)
      : []),
    ...(settings.holdout < 1
      ? findingsOfExternalNames(path, settings.kind === 'images' ? tables : read)
      : []),
    ...(isMostlyTest ? [findingOfMostlyTestData(path, read, settings)] : []),
    ...findingsOfPart(train, settings.holdout === 1 ? 'test' : 'training', settings),
    ...(test ? findingsOfPart(test, 'test', settings) : []),
    ...findingsOfClasses(train, test, settings),
    ...[...findingsOfDuplicates(train, test), ...findingsOfHeldOut(train, settings)].map((one) =>
      loggable(one),
    ),
    ...(train.findings ?? []),
    ...(test?.findings ?? []),
  ]
  const distinct = [...new Map(findings.map((one) => [one.text, one])).values()].map(
    (one): Finding => (isAdmitted && one.isRefusal ? { ...one, level: 'warning' } : one),
  )
  const shown = isRedacted ? redactFindings(distinct) : distinct.map(({ level, text }) => ({ level, text }))
  return {
    path,
    kind: settings.kind,
    train: partReport(train, settings),
    ...(test && { test: partReport(test, settings) }),
    findings: shown.sort((a, b) => (a.level < b.level ? -1 : a.level > b.level ? 1 : 0)),
  }
}

function partReport({ samples: rows, classes, columns }: PartSurvey, { target }: DataSettings): PartReport {
  const { missing = 0, odd = 0 } = columns.find(({ column }) => column === target) ?? {}
  const samples = rows - missing - odd
  const sorted = [...classes].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1))
  return { samples, classes: sorted.map(([name, count]) => ({ name, samples: count })) }
}

/**
 * If no sampled pixel is brighter than this (0 to 255), the report warns that the pictures are nearly black. The usual
 * cause is 12-bit scans in 16-bit files, which reach only 16 of 255. The threshold is slightly above 16 to leave a
 * margin for scaling.
 */
const nearlyBlack = 20

function* findingsOfPart(part: PartSurvey, name: string, settings: DataSettings): Generator<Finding> {
  const { samples, columns, unreadable } = part
  const share = (count: number) => `${count} of ${samples}`
  // In JSON Lines, a record can bring a column of its own.
  const expected = new Set(expectedColumns(settings))
  if (samples === 0)
    yield loggable(failure(`There are no ${name} samples. Put data there, or name another directory.`))
  if (settings.kind === 'text' && samples > 0 && samples <= settings.window)
    yield loggable(
      failure(
        `The ${name} text has ${samples} characters, fewer than a window of ${settings.window}. Add text, or lower data.window.`,
      ),
    )
  if (samples > 0 && part.brightest !== undefined && part.brightest <= nearlyBlack)
    yield warning(
      `The ${name} images are nearly black: the brightest sampled pixel is ${part.brightest} of 255. If they are 12-bit scans in 16-bit files, scale them to the full range.`,
    )
  for (const { column: raw, kind, missing, odd, oddValues, reason } of columns) {
    const isTarget = raw === settings.target
    const column = printable(raw)
    const ifExpected = (finding: Finding, redacted?: string) =>
      expected.has(raw) ? loggable(finding, redacted) : finding
    if (reason !== undefined) yield warning(`"${column}" is left out: ${reason}.`)
    else if (isTarget && settings.predict === 'number' && kind !== 'number')
      yield failure(`"${column}" has mostly texts, so no number can be predicted. Set data.predict to class.`)
    else if (kind === 'prose')
      yield isTarget
        ? failure(
            `"${column}" has too many different texts to be classes. Set data.target to another column.`,
          )
        : warning(
            `"${column}" is left out: its texts are too many or too long to be categories. Name the columns to use under data.inputs to silence this.`,
          )
    if (missing > 0 && samples > 0 && kind !== 'prose')
      yield ifExpected(
        warning(
          isTarget
            ? `"${column}" is missing in ${share(missing)} ${name} rows, which are left out. Fill it in if you can.`
            : `"${column}" is missing in ${share(missing)} ${name} rows, and ${kind === 'number' ? 'replaced by the mean' : 'counted as unknown'}. Fill it in if you can.`,
        ),
      )
    const oddText = (examples: string) =>
      `"${column}" is not a number in ${share(odd)} ${name} rows${examples}, ${isTarget ? 'which are left out' : 'and replaced by the mean'}. Correct them, or list the column under data.categories.`
    if (odd > 0) yield ifExpected(warning(oddText(` (${oddValues})`)), oddText(''))
  }
  if (unreadable.length > 0) {
    const listed = unreadable.slice(0, maxListed).map(({ file, reason }) => `${file} (${reason})`)
    const more = unreadable.length > maxListed ? `, and ${unreadable.length - maxListed} more` : ''
    const textWith = (examples: string) =>
      `${unreadable.length} ${name} files cannot be read and are left out${examples}. Fetch them again, or remove them.`
    yield loggable(warning(textWith(`: ${listed.join('; ')}${more}`)), textWith(''))
  }
}

function* findingsOfClasses(
  train: PartSurvey,
  test: PartSurvey | undefined,
  settings: DataSettings,
): Generator<Finding> {
  if (train.classes.size === 0) return
  const { target, classes, holdout } = settings
  const ofNumbers = classes.length === 0 ? numericTargetAdvice(settings, train.classes) : undefined
  if (ofNumbers !== undefined) yield warning(ofNumbers)
  const learnt = [...train.classes.keys()].filter((name) => classes.length === 0 || classes.includes(name))
  // The classes of images are often the numbers of products or people.
  if (settings.kind !== 'images') yield* findingsOfCodedClasses(target, learnt)
  if (train.classes.size === 1 && holdout < 1)
    yield warning(
      `All training samples are of the class ${inQuotes([...train.classes.keys()].join())}, so the model cannot learn from these data to tell classes apart. It learns that from the other members alone. A founder must list all classes under data.classes.`,
    )
  const absent = classes.filter((name) => !train.classes.has(name))
  const none = `None of the swarm's classes (${list(classes)}) is in "${target}"`
  if (absent.length > 0 && absent.length === classes.length)
    yield loggable(
      failure(`${none}, which has ${list([...train.classes.keys()])}. Rename yours.`),
      `${none}. Rename yours.`,
    )
  else if (absent.length > 0 && holdout < 1)
    yield loggable(
      warning(
        `There are no training samples of ${list(absent)}. The model learns them from the other members alone.`,
      ),
    )
  const unknown = [...train.classes.keys()].filter((name) => classes.length > 0 && !classes.includes(name))
  if (unknown.length > 0 && unknown.length < train.classes.size)
    yield loggable(
      warning(
        `The swarm does not know the classes ${list(unknown)}: their samples are left out. Rename them if the swarm has the same classes under other names. The founder can add them with data.classes, or merge them with data.merge. ${publicClassesAdvice}`,
      ),
      `The swarm does not know ${unknown.length} classes of these data: their samples are left out. Rename them if the swarm has the same classes under other names.`,
    )
  const untested = [...train.classes.keys()].filter((name) => test && !test.classes.has(name))
  if (untested.length > 0)
    yield warning(
      `There are no test samples of ${list(untested)}. Add some, to know how well they are recognised.`,
    )
  const stray = [...(test?.classes.keys() ?? [])].filter(
    (one) => !train.classes.has(one) && !classes.includes(one),
  )
  if (stray.length > 0)
    yield warning(`Only test samples have the classes ${list(stray)}. Check their spelling.`)
  const most = Math.max(...train.classes.values())
  if (train.classes.size > 1 && most > 0.9 * train.samples)
    yield loggable(
      warning(
        `One class has ${percent(most, train.samples)} of the training samples. Look at the balanced accuracy, not at the accuracy.`,
      ),
    )
}

async function findingsOfIgnored(ignored: readonly string[], settings: DataSettings): Promise<Finding[]> {
  if (ignored.length === 0) return []
  const remedy = (await medicalRemedy(ignored)) ?? 'Convert them if they contain samples'
  return [
    warning(
      `These files are left out, because data of kind "${settings.kind}" have other extensions: ${list(ignored)}. ${remedy}.`,
    ),
  ]
}

function* findingsOfDuplicates(train: PartSurvey, test: PartSurvey | undefined): Generator<Finding> {
  const within = countDuplicates(train.fingerprints)
  if (within > 0)
    yield warning(
      `${within} training samples occur more than once. Remove the copies, unless they are intended.`,
    )
  const across = test ? countDuplicates(test.fingerprints, train.fingerprints) : 0
  if (across > 0)
    yield warning(
      `${across} test samples are among the training samples too, so results look better than they are. Remove them from one of the two.`,
    )
}

function* findingsOfHeldOut({ samples, heldOut }: PartSurvey, settings: DataSettings): Generator<Finding> {
  const [group, { holdout }] = [groupColumn(settings), settings]
  if (group === undefined || samples === 0 || holdout === 0 || holdout === 1) return
  if (heldOut === samples)
    yield failure(
      `All samples are held out for testing, because ${inQuotes(group)} has so few values. Choose another data.group, or lower data.holdout.`,
    )
  else if (heldOut === 0)
    yield warning(
      `No sample is held out for testing, because ${inQuotes(group)} has so few values. Add test data, or raise data.holdout.`,
    )
}

const percent = (part: number, whole: number) => `${((100 * part) / whole).toFixed(1)} %`

/** Maximum number of classes that the report lists. Further classes are only counted. */
const maxClasses = 20

/** Formats the report as lines of text. */
export function renderDataReport({ path, kind, train, test, findings }: DataReport): string {
  const unit = kind === 'text' ? 'characters' : 'samples'
  const lines: string[] = []
  if (train) {
    const tested = test ? `${test.samples} to test on` : 'a share of them is held out for testing'
    lines.push(`${path}: ${train.samples} ${unit} to train on, ${tested}`)
    const width = Math.max(5, ...train.classes.slice(0, maxClasses).map(({ name }) => name.length))
    for (const { name, samples } of train.classes.slice(0, maxClasses))
      lines.push(
        `  ${printable(name).padEnd(width)}  ${`${samples}`.padStart(9)}  ${percent(samples, train.samples).padStart(7)}`,
      )
    if (train.classes.length > maxClasses)
      lines.push(`  and ${train.classes.length - maxClasses} more classes`)
  }
  for (const { level, text } of findings) lines.push(`${level}: ${text}`)
  if (findings.length === 0) lines.push('No problems were found.')
  return lines.join('\n')
}
