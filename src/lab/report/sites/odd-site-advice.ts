import { printable } from '../../../util/coded-error.ts'
import { formatSiteValue, type OddSite, type RankedMetric, worstOf } from './compare-sites.ts'

interface NamedInRun {
  readonly name: string
  /** Names the run, as in `in arm 1 with seed 2`. */
  readonly where: string
}

interface Setting {
  readonly hasScript: boolean
  /** What has measured the sites, such as `the simulator`. */
  readonly tool: string
}

const maxNamedSites = 5

/** Returns one sentence that names the odd sites and the remedies. Undefined if there is no such site. */
export function oddSiteAdvice(
  odd: readonly OddSite<NamedInRun>[],
  metric: RankedMetric,
  { hasScript, tool }: Setting,
): string | undefined {
  const worst = worstOf(odd, metric.sign)
  if (worst === undefined) return undefined

  const names = [...new Set([worst, ...odd].map(({ name }) => printable(name)))]
  const unnamed = names.length - maxNamedSites
  const listed = [...names.slice(0, maxNamedSites), ...(unnamed > 0 ? [`${unnamed} more`] : [])]
  const sites = new Intl.ListFormat('en-GB').format(listed)
  const figure = `${printable(metric.name)} ${formatSiteValue(worst.value)}${names.length > 1 ? ` at ${names[0]}` : ''}`
  const evidence = `${figure} against their median of ${formatSiteValue(worst.median)}, ${worst.where}`
  const remedies = hasScript
    ? `pass \`validate\` to medoid.join for a personalised model (which \`medoid rehearse\` makes; ${tool} does not), or keep \`local\` tensors`
    : `use a personalised model there (which \`medoid rehearse\` makes with --dataset; ${tool} does not)`
  return `The model is far worse at ${sites} than at the other sites (${evidence}), so ${remedies}.`
}
