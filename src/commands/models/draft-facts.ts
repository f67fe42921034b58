/** For `medoid data --draft`: drafts the facts that a private swarm's file must state about the data. */
import { isDeepStrictEqual } from 'node:util'
import { Document, isMap, isSeq } from 'yaml'
import { type DataSettings, dataSettings, predictsClass } from '../../data/data-settings.ts'
import { openLocalData } from '../../data/open-data.ts'
import { type Moments, sortTerms } from '../../data/shared-facts.ts'

/** A rarer category could point to a person, and a private model could not learn it anyway. */
const leastRows = 10

const warning = ` THIS DRAFT IS NOT PRIVATE. It was computed from your records without noise, and all members will read it.
 Replace its values by public ones, as from a code book or a paper, or check that each could be published.
 Rough values are enough. Numbers are rounded, and categories with fewer than ${leastRows} rows are left out.
 Use it with: medoid init swarm.yaml --private --facts THIS-FILE`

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
export async function draftFacts(settings: DataSettings, path: string): Promise<string> {
  const own = await openLocalData(settings, path)
  await own.close()
  const { kind, target, classes } = settings
  const levels = own.train.columns.flatMap(({ column, counts = new Map<string, number>() }) => {
    const common = [...counts].flatMap(([term, rows]) => (rows < leastRows ? [] : [term]))
    return column === target || common.length === 0 ? [] : [[column, sortTerms(common)] as const]
  })
  const scales = Array.from(own.summary.numbers, ([column, moments]) => [column, roughly(moments)] as const)
  const defaults: Readonly<Record<string, unknown>> = dataSettings.parse({})
  const given = Object.entries(settings).filter(([name, value]) => !isDeepStrictEqual(value, defaults[name]))
  const data = {
    kind,
    ...Object.fromEntries(given),
    ...(predictsClass(settings) && {
      classes: classes.length > 0 ? classes : sortTerms([...own.train.classes.keys()]),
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
  draft.commentBefore = warning
  writeListsInline(draft.contents)
  return draft.toString({ lineWidth: 0, flowCollectionPadding: false }).trimEnd()
}

function writeListsInline(node: unknown): void {
  if (isSeq(node)) node.flow = true
  if (isMap(node)) for (const { value } of node.items) writeListsInline(value)
}
