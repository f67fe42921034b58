/**
 * A directory in `task.data`, as the release 8ddb182 allowed it. A path must never come from another machine. So it is
 * taken out before the settings are checked and signed, and serves only the peer whose own file names it.
 */
import { statSync } from 'node:fs'
import { mnistSettings } from '../../data/data-settings.ts'
import { valueAt } from '../../util/settings-table.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/** Whether `text` is meant as a path, and is no misspelling of `mnist` or `own`. */
function isPath(text: string): boolean {
  return /[./\\]/.test(text) || statSync(text, { throwIfNoEntry: false })?.isDirectory() === true
}

/**
 * Returns unchecked settings with `own` in place of the directory. Unless they say otherwise, the samples are like
 * MNIST's, and each member takes a share of them.
 */
export function withoutDirectory(
  input: unknown,
  isDirectory: (text: string) => boolean = isPath,
): { readonly input: unknown; readonly dataset?: string } {
  const dataset = valueAt(input, ['task', 'data'])
  if (typeof dataset !== 'string' || dataset === 'mnist' || dataset === 'own') return { input }
  if (!/^\S\P{C}{0,255}$/u.test(dataset) || !isDirectory(dataset)) return { input }
  const task = Object.assign({ split: 'iid' }, valueAt(input, ['task']), { data: 'own' })
  return { input: Object.assign({ data: mnistSettings }, input, { task }), dataset }
}

/** Returns the settings as the founder's own swarm file has them. They must not be signed. */
export function withDirectory({ settings, dataset }: ResolvedSwarm): SwarmSettings {
  return dataset === undefined
    ? settings
    : { ...settings, task: { ...settings.task, data: dataset as 'own' } }
}
