/** Flags the runs whose scripts may not have done what the study's table says. */
import type { ComparedRun, RunFlag, SiteInRun } from '../../results/dashboard/study/results.ts'
import { maxUnreadSettings } from '../history.ts'

const namesOf = (sites: readonly SiteInRun[]) => sites.map(({ name }) => name).join(', ')

export function findScriptFlags(sites: readonly SiteInRun[]): RunFlag[] {
  return [...unreadFlags(sites), ...otherCodeFlags(sites), ...unfrozenFlags(sites)]
}

function unreadFlags(sites: readonly SiteInRun[]): RunFlag[] {
  const byPaths = Map.groupBy(
    sites.filter(({ unread = [] }) => unread.length > 0),
    ({ unread = [] }) =>
      `${unread.join(', ')}${unread.length === maxUnreadSettings ? ' and maybe more' : ''}`,
  )
  return Array.from(byPaths, ([paths, all]) => ({
    kind: 'unread setting',
    text: `the script at ${namesOf(all)} never read ${paths}.`,
  }))
}

/** Compares with the code of most sites. On a tie that is the founder's, who comes first. */
function otherCodeFlags(sites: readonly SiteInRun[]): RunFlag[] {
  const known = sites.filter(({ code }) => code !== undefined)
  const groups = [...Map.groupBy(known, ({ code }) => code).values()]
  const [[usual] = [], ...others] = groups.toSorted((a, b) => b.length - a.length)
  if (usual === undefined || others.length === 0) return []
  return [
    { kind: 'other code', text: `the code at ${namesOf(others.flat())} differs from that at ${usual.name}.` },
  ]
}

function unfrozenFlags(sites: readonly SiteInRun[]): RunFlag[] {
  const unfrozen = sites.filter(({ isUnfrozen }) => isUnfrozen)
  if (unfrozen.length === 0) return []
  const text = `the script at ${namesOf(unfrozen)} used code outside the frozen copy, which the signed digest does not cover.`
  return [{ kind: 'unfrozen code', text }]
}

const isForScript = (path: string) => path === 'seed' || path.startsWith('config.')

/**
 * Flags a run that has ended with the very weights of an earlier one, although the script got other values. This also
 * finds a script that reads a value and ignores it, and one that reports nothing.
 */
export function flagEqualModels(runs: readonly ComparedRun[]): ComparedRun[] {
  const firstWith = new Map<string, ComparedRun>()
  return runs.map((run) => {
    const digest = run.weights
    if (digest === undefined || run.evaluates !== undefined) return run
    const first = firstWith.get(digest) ?? run
    firstWith.set(digest, first)
    const differing = Object.keys(run.settings).filter(
      (path) => isForScript(path) && run.settings[path] !== first.settings[path],
    )
    if (differing.length === 0) return run
    const text = `the weights equal those of run ${first.number} bit for bit, so changing ${differing.join(', ')} did not change the training.`
    return { ...run, flags: [...run.flags, { kind: 'same model', text }] }
  })
}
