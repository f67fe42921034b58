/** For `medoid data --draft`: drafts the facts that a private swarm's file must state about the data. */
import { isDeepStrictEqual } from 'node:util'
import { Document, isMap, isSeq } from 'yaml'
import { defaultMinCount } from '../util/default-min-count.ts'
import { type DataSettings, dataSettings, groupColumn, predictsClass } from './data-settings.ts'
import { openWithExactColumns } from './exact-columns.ts'
import { inQuotes } from './findings.ts'
import { commonValues } from './kinds/common-values.ts'
import { openLocalData } from './open-data.ts'
import { type Moments, sortTerms } from './shared-facts.ts'

/** A rarer value could point to a person, and a private model could not learn it anyway. */
const leastRecords = defaultMinCount

function warningOf(settings: DataSettings, hasRare: boolean): string {
  const group = groupColumn(settings)
  const records = group === undefined ? 'samples' : `values of ${inQuotes(group)}`
  return [
    'THIS DRAFT IS NOT PRIVATE. It was computed from your records without noise, and all members will read it.',
    'Replace its values by public ones, as from a code book or a paper, or check that each could be published.',
    'Rough values are enough. Numbers are rounded.',
    `Classes, categories and numeric columns with fewer than ${leastRecords} ${records} are left out${hasRare ? ', as some are here: medoid data without --draft lists all classes' : ''}.`,
    ...(settings.group === undefined
      ? ['If a patient has several samples, draft again with --set group=COLUMN.']
      : []),
    'Use it with: medoid init swarm.yaml --private --facts THIS-FILE',
  ]
    .map((line) => ` ${line}`)
    .join('\n')
}

/** Rounds the spread to one digit, and the centre to half of that digit's place. */
function roughly({ mean, deviation }: Moments): [centre: number, spread: number] {
  const spread = Number(deviation.toPrecision(1)) || 1
  const step = 10 ** Math.floor(Math.log10(spread)) / 2
  return [Number((step * Math.round(mean / step)).toPrecision(12)), spread]
}

/**
 * Returns the section `data` of a swarm file, as YAML.
 *
 * @throws DATA_*
 */
export async function draftFacts(stated: DataSettings, path: string): Promise<string> {
  const open = (settings: DataSettings) =>
    openLocalData({ ...settings, holdout: 0 }, path, { needsGroup: true })
  const { data: own, settings } = await openWithExactColumns(stated, open)
  const isCommon = await commonValues(own, settings, path, leastRecords).finally(() => own.close())
  const { kind, target, classes } = settings
  const { numbers, terms } = own.summary
  const common = new Map(
    Array.from(terms, ([column, all]) => [column, sortTerms(all.filter((term) => isCommon(column, term)))]),
  )
  const levels = [...common].filter(([column, { length }]) => column !== target && length > 0)
  const scales = [...numbers]
    .filter(([column]) => isCommon(column))
    .map(([column, moments]) => [column, roughly(moments)])
  const hasRare =
    (kind === 'table' && scales.length < numbers.size) ||
    [...terms].some(([column, all]) => all.length !== common.get(column)?.length)
  const defaults: Readonly<Record<string, unknown>> = dataSettings.parse({})
  const given = Object.entries(settings).filter(([name, value]) => !isDeepStrictEqual(value, defaults[name]))
  const data = {
    kind,
    ...Object.fromEntries(given),
    ...(predictsClass(settings) && {
      classes: classes.length > 0 ? classes : (common.get(target) ?? []),
    }),
    ...(kind === 'table' && {
      // The columns of the draft replace these lists.
      inputs: undefined,
      categories: undefined,
      scales: Object.fromEntries(scales),
      levels: Object.fromEntries(levels),
    }),
  }
  const draft = new Document({ data }, { aliasDuplicateObjects: false })
  draft.commentBefore = warningOf(settings, hasRare)
  writeListsInline(draft.contents)
  return draft.toString({ lineWidth: 0, flowCollectionPadding: false }).trimEnd()
}

function writeListsInline(node: unknown): void {
  if (isSeq(node)) node.flow = true
  if (isMap(node)) for (const { value } of node.items) writeListsInline(value)
}
