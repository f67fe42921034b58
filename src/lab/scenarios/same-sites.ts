/**
 * With `task.datasets` or a script, each site is measured on its own test data. If an attacker's site left the mean in
 * some arms only, an attack by a site with hard data would seem to improve the model.
 */
import { scenarioError } from '../errors.ts'
import { resolveArm } from './resolve-arm.ts'
import type { ArmSettings } from './scenario-schema.ts'
import { simulatedName } from './script-arm.ts'

/** Names each site by its data set. A script without one may choose its data by the member's number. */
export function sitesOf({ n, task, trainer }: ArmSettings): readonly string[] | undefined {
  if (task.datasets !== undefined || trainer === undefined) return task.datasets
  return Array.from({ length: n }, (_, position) => simulatedName(position))
}

/** Returns the indices in `sitesOf` of the members that attack or crash. */
function unsteadyIndices(settings: ArmSettings): number[] {
  if (sitesOf(settings) === undefined) return []
  const { attacks, protocol } = resolveArm(settings)
  const positions = [...attacks.keys(), ...settings.crashes.flatMap(({ members }) => members)]
  return positions.map((position) => position - protocol.servers.length)
}

/** Returns the data sets of those members. */
const unsteadySites = (settings: ArmSettings): string[] =>
  unsteadyIndices(settings).flatMap((index) => sitesOf(settings)?.[index] ?? [])

/** Sets `evaluation.sites` where the user has not, so that all arms are measured at the sites that are steady in all. */
export function measureAtSameSites(arms: readonly ArmSettings[]): ArmSettings[] {
  const unsteady = arms.map(unsteadySites)
  const lists = arms.map((arm, i) => sitesOf(arm)?.filter((site) => !unsteady[i]?.includes(site)))
  for (const [i, { evaluation, task, trainer }] of arms.entries()) {
    const wrong = evaluation.sites?.find((site) => !lists[i]?.includes(site))
    if (wrong === undefined) continue
    const names = trainer && !task.datasets ? `names such as ${simulatedName(0)}` : 'entries of task.datasets'
    const allowed = `a list of ${names} whose members neither attack nor crash`
    throw scenarioError({
      code: 'SCENARIO_BAD_VALUE',
      field: 'evaluation.sites',
      value: `"${wrong}"`,
      allowed,
    })
  }
  const sites = lists.reduce((common, list) =>
    common && list ? common.filter((site) => list.includes(site)) : (common ?? list),
  )
  // Without a common site, each arm keeps its own. The reports then say so.
  if (!sites?.length || lists.every((list) => list === undefined || list.length === sites.length))
    return [...arms]
  return arms.map((arm, i) => {
    // An unchanged arm keeps its digest, and so its stored results.
    const isUnchanged =
      lists[i] === undefined || (lists[i].length === sites.length && arm.crashes.length === 0)
    return isUnchanged || arm.evaluation.sites ? arm : { ...arm, evaluation: { ...arm.evaluation, sites } }
  })
}

/** Whether the test data of the member that trains at `index` count. A server has a negative index, and always counts. */
export function isSiteMeasured(settings: ArmSettings, index: number): boolean {
  const { sites } = settings.evaluation
  const site = sitesOf(settings)?.[index]
  return sites === undefined || site === undefined || sites.includes(site)
}

/** Returns the note under a table on where its figures were measured; no line if all members have the same test data. */
export function describeSites(arms: readonly ArmSettings[]): string[] {
  const lists = arms.flatMap((arm) => {
    // Several members may have one data set, which then counts as long as one of them does.
    const unsteady = unsteadyIndices(arm)
    const sites = sitesOf(arm)?.filter((_, i) => isSiteMeasured(arm, i) && !unsteady.includes(i))
    return sites === undefined ? [] : [...new Set(sites)].sort().join(', ')
  })
  if (new Set(lists).size > 1)
    return [
      'warning: the arms are measured on the test data of different sites, so their figures cannot be compared',
    ]
  return arms.some(({ evaluation }) => evaluation.sites)
    ? [`all arms are measured on the test data of ${lists[0]}`]
    : []
}
