/** The file of `medoid init --facts`, which `medoid data --draft` drafts. */
import { readFile } from 'node:fs/promises'
import { parse, stringify } from 'yaml'
import * as z from 'zod'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../shared/errors.ts'

const fileSchema = z.strictObject({ data: z.record(z.string(), z.unknown()) })

/**
 * Returns the settings in the file as `name=value` assignments.
 *
 * @throws COMMAND_BAD_OPTION
 */
export async function readFactsFile(path: string): Promise<string[]> {
  const refuse = (explanation: string) =>
    commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--facts',
      value: path,
      allowed: 'a YAML file with only the data section, as medoid data --draft prints it',
      explanation,
    })
  let contents: unknown
  try {
    const bytes = await readFile(path)
    // The > of Windows PowerShell writes UTF-16.
    const text = new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8', { fatal: true }).decode(bytes)
    contents = parse(text.replaceAll(/\r\n?/g, '\n'), { schema: 'core', uniqueKeys: true, maxAliasCount: 0 })
  } catch (error) {
    throw refuse(`${reasonOf(error).split(':\n', 1).join()}.`)
  }
  const file = fileSchema.safeParse(contents).data
  if (file === undefined) throw refuse('It has other contents.')
  const inline = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()
  return [
    'task.data=own',
    ...Object.entries(file.data).map(([name, value]) => `data.${name}=${inline(value)}`),
  ]
}
