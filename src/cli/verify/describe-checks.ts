/** Words for the model card what members have published about their own data. It clears only those that were checked. */
import { publishedFindings } from '../../daemon/status/errors.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { everReportedIn, type Journal } from '../../results/record/journal.ts'

const scope =
  "The label check compares a site's labels with the swarm's model. It misses some mistakes, and skips classes with fewer than 5 samples. This list has only what reached the member that kept the record."

function wordsFor(codes: readonly string[]): string {
  const texts = codes.map((code) => publishedFindings.get(code) ?? 'a finding that this medoid does not know')
  return [...new Set(texts)].join('; ')
}

function lastResult(codes: readonly string[] | undefined, isChecked: boolean | undefined): string {
  if (codes === undefined) return 'unknown, because no published check is available'
  if (codes.length > 0) return `${wordsFor(codes)}${isChecked === false ? '; labels not checked' : ''}`
  if (isChecked === undefined)
    return 'unknown, because medoid 0.4.0 does not record whether the check could run'
  return isChecked ? 'no finding' : 'labels not checked'
}

/** Returns a sentence for each group of members with the same result. Former members with a finding are included. */
export function describeChecks(
  journal: Partial<Journal>,
  members: readonly PeerId[],
  names: (peers: readonly PeerId[]) => string,
): string[] {
  const ever = everReportedIn(journal)
  const withFindings = Object.keys(ever).filter((peer) => ever[peer]?.length)
  const groups = Map.groupBy(new Set([...members, ...withFindings]), (peer) => {
    const codes = journal.reported?.[peer]
    const last = lastResult(codes, journal.checked?.[peer])
    const earlier = ever[peer]?.filter((code) => !codes?.includes(code)) ?? []
    return earlier.length > 0 ? `in earlier rounds, ${wordsFor(earlier)}. At the end, ${last}` : last
  })
  return [...Array.from(groups, ([text, group]) => `${names(group)}: ${text}.`).sort(), scope]
}
