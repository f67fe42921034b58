/** The file of `medoid init --facts`, which `medoid data --draft` drafts. */
import { readFile } from 'node:fs/promises'
import { stringify } from 'yaml'
import * as z from 'zod'
import { reasonOf } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { parseYaml } from '../../util/settings-yaml.ts'
import { utf8Decoder } from '../../util/utf8.ts'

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
    contents = parseYaml(utf8Decoder()(await readFile(path)))
  } catch (error) {
    throw refuse(`${reasonOf(error)}.`)
  }
  const file = fileSchema.safeParse(contents).data
  if (file === undefined) throw refuse('It has other contents.')
  const inline = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()
  return [
    'task.data=own',
    ...Object.entries(file.data).map(([name, value]) => `data.${name}=${inline(value)}`),
  ]
}
