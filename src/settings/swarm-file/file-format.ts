/** The key `format` of a swarm file. It is no setting and is not signed. */
import { valueAt } from '../../util/settings-table.ts'
import { swarmError } from './errors.ts'

const formats = ['swarm-1', 'script-1'] as const
export type FileFormat = (typeof formats)[number]

/** Marks a file for a script that has no key `format`. */
export const scriptFileTitle = '# A swarm for a training script.'

/** Adds the key below the comments with which the file `text` begins. */
export function withFormat(text: string, format: FileFormat): string {
  return text.replace(/^(?:#.*\n)*/, `$&${`format: ${format}`.padEnd(27)} # how medoid reads this file\n`)
}

/** Takes the key out of unchecked settings. @throws SWARM_BAD_VALUE */
export function withoutFormat(value: unknown): { readonly input: unknown; readonly format?: FileFormat } {
  if (valueAt(value, ['format']) === undefined) return { input: value }
  const { format: given, ...input } = value as { readonly format: unknown }
  const format = formats.find((known) => known === given)
  if (format !== undefined) return { input, format }
  const allowed = `${formats.join(' or ')}. If a newer medoid has written the file, upgrade`
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'format', value: JSON.stringify(given), allowed })
}
