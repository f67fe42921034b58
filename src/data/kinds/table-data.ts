/** Data of kind `table`: rows of files in one of the `tableFormats`. */
import type { DataSettings } from '../data-settings.ts'
import { type Finding, inQuotes, loggable, refusalFinding, warningFinding } from '../findings.ts'
import type { LocalData, LocalDataOptions, PartSurvey } from '../local-data.ts'
import { requireTables } from '../parts/find-files.ts'
import { holdOutSamples } from '../parts/held-out.ts'
import { openTableParts, requireColumns, type TableParts } from '../parts/table-parts.ts'
import { isFirstReading } from '../reading.ts'
import type { Dataset } from '../samples.ts'
import { type DataSummary, emptySummary } from '../shared-facts.ts'
import { identifiesPersons } from '../tables/id-columns.ts'
import { fingerprintOfCells } from '../values/row-fingerprint.ts'
import { expectedColumns, type TableReader } from '../values/table-reader.ts'
import { withClassesOf } from '../values/terms.ts'
import { tableDataset, tableLayout } from './table-dataset.ts'
import { type SurveyOptions, surveyTable, type TableSurvey } from './table-survey.ts'

/**
 * Opens the table files at `path`, and collects statistics on their columns.
 *
 * @throws DATA_*
 */
export async function openTableData(
  settings: DataSettings,
  path: string,
  options: LocalDataOptions,
): Promise<LocalData> {
  const parts = await openTableParts(settings, path, await requireTables(path, settings), options)
  const { train, test, close } = parts
  try {
    const { columns, findings } = chooseColumns(train, settings)
    const trained = await surveyPart(
      train,
      options.hasFacts ? [settings.target] : columns,
      { settings },
      options,
    )
    const tested = test && (await surveyTest(test, trained, settings, options))
    const isTest = test === undefined && !isFirstReading(settings) ? await parts.heldOutRows() : undefined
    const used = new Set([...columns, settings.group])
    return {
      train: {
        ...trained.part,
        marked: parts.marked,
        unusedColumns: train.columns.filter((column) => !used.has(column)),
        ...(isTest && { heldOut: isTest.reduce((sum, one) => sum + one, 0) }),
        findings: [...parts.findings, ...findings, ...trained.part.findings],
      },
      ...(tested && { test: tested.part }),
      summary: summaryOf(trained.survey),
      async open(facts) {
        const layout = tableLayout(settings, facts)
        const { samples: encoded, rows, warnings } = await tableDataset(train, layout, options)
        const samples = withUnits(encoded, rows, parts, settings)
        if (test === undefined)
          return {
            ...holdOutSamples(
              samples,
              settings,
              rows.map((row) => isTest?.[row] ?? 0),
            ),
            warnings,
          }
        const measured = await tableDataset(test, layout, options)
        return { train: samples, test: measured.samples, warnings: measured.warnings }
      },
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

/** @param rows the row of the table from which each sample comes */
function withUnits(
  samples: Dataset,
  rows: readonly number[],
  parts: TableParts,
  { group }: DataSettings,
): Dataset {
  if (group === undefined) return samples
  const readUnits = async () => {
    const keys = await parts.readKeys(group)
    return (index: number) => keys[Number(rows[index])]
  }
  return { ...samples, readUnits }
}

/** Returns the inputs and the target. Unless `inputs` lists them, the index of a table and patients' ids are no inputs. */
function chooseColumns(
  { columns, indexColumns = [] }: TableReader,
  settings: DataSettings,
): { readonly columns: readonly string[]; readonly findings: readonly Finding[] } {
  const { target, inputs, group } = settings
  const isInput = (column: string) => column !== target && column !== group
  const isPersonal = (column: string) => isInput(column) && identifiesPersons(column)
  const listed = settings.holdout === 1 ? [] : expectedColumns(settings).filter(isPersonal)
  const refusals = listed.map((column) =>
    loggable(
      refusalFinding(
        `The settings make ${inQuotes(column)} an input, but it seems to identify patients, and members send each other their categories. The founder must remove it from the settings. If it does not identify patients, rename it.`,
      ),
    ),
  )
  if (inputs.length > 0) return { columns: [...inputs.filter(isInput), target], findings: refusals }

  const index = isFirstReading(settings) ? [] : [...new Set(indexColumns)].filter(isInput)
  const personal = columns.filter(
    (column) => isPersonal(column) && !expectedColumns(settings).includes(column),
  )
  const leftOut = new Set([...index, ...personal])
  const leftOutFinding = (column: string) =>
    warningFinding(
      personal.includes(column)
        ? `The column ${inQuotes(column)} is left out: it seems to identify patients. If it does not, rename it to learn from it.`
        : `The column ${inQuotes(column)} is left out: it has no name or is a row index, as pandas and R write it. List it under data.inputs to learn from it.`,
    )
  return {
    columns: columns.filter((column) => column === target || (isInput(column) && !leftOut.has(column))),
    findings: [...refusals, ...Array.from(leftOut, leftOutFinding)],
  }
}

interface SurveyedPart {
  readonly part: PartSurvey & { readonly findings: readonly Finding[] }
  readonly survey: TableSurvey
}

/** The test data must have the columns that are learnt from. */
function surveyTest(
  table: TableReader,
  { part, survey }: SurveyedPart,
  settings: DataSettings,
  options: LocalDataOptions,
): Promise<SurveyedPart> {
  const columns = survey.columns
    .filter(({ name, kind }) => kind !== 'prose' || table.columns.includes(name))
    .map(({ name }) => name)
  return surveyPart(
    table,
    columns,
    { settings: withClassesOf(settings, part.classes), like: survey },
    options,
  )
}

async function surveyPart(
  table: TableReader,
  wanted: readonly string[],
  given: SurveyOptions,
  { isThorough = false }: LocalDataOptions,
): Promise<SurveyedPart> {
  const { target, predict } = given.settings
  requireColumns(table, [...wanted, target])
  const fingerprints: number[] = []
  const survey = await surveyTable(table, wanted, {
    ...given,
    ...(isThorough && { onRow: (row) => fingerprints.push(fingerprintOfCells(row)) }),
  })
  const leftOut = new Set(given.like?.columns.filter(({ kind }) => kind === 'prose').map(({ name }) => name))
  const columns = survey.columns.filter(({ name }) => !leftOut.has(name))
  const part = {
    samples: survey.rows,
    classes: columns.find(({ name }) => predict === 'class' && name === target)?.counts ?? new Map(),
    columns: columns.map(({ name, findings, mean, deviation, ...note }) => ({
      column: name,
      ...note,
    })),
    unreadable: [],
    fingerprints: Float64Array.from(fingerprints),
    findings: [
      ...(table.warnings?.() ?? []).map(warningFinding),
      ...(table.overruledColumns?.() ?? []).map((column) =>
        loggable(
          warningFinding(
            `${inQuotes(column)} may be misread: data.decimal decides about numbers such as 3.900 and 3,900 in a private swarm, but other numbers of the file have the other decimal mark. Save all numbers with a decimal ${given.settings.decimal}.`,
          ),
        ),
      ),
      ...columns.flatMap(({ findings }) => findings),
    ],
  }
  return { part, survey }
}

function summaryOf({ columns }: TableSurvey): DataSummary {
  return {
    ...emptySummary,
    numbers: new Map(
      columns.flatMap(({ name, kind, mean, deviation }) =>
        kind === 'number' ? [[name, { mean, deviation }] as const] : [],
      ),
    ),
    terms: new Map(
      columns.flatMap(({ name, kind, counts }) =>
        kind === 'category' ? [[name, [...counts.keys()]] as const] : [],
      ),
    ),
  }
}
