/** Many examples are the same in several releases, and need only one run. */
import { createHash } from 'node:crypto'
import { globSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

const isFile = (path: string) => statSync(path, { throwIfNoEntry: false })?.isFile() ?? false

/** The digest covers the program, its own folder, and the other files of `examples` that these name in quotes. */
export function digestOfExample(examples: string, program: string): string {
  const folder = dirname(program)
  const neighbours = folder === examples ? [] : globSync(join(folder, '**')).sort()
  const inputs = new Set([program, ...neighbours.filter((path) => isFile(path) && !path.endsWith('.md'))])
  const hash = createHash('sha256')
  for (const file of inputs) {
    const bytes = readFileSync(file)
    hash.update(relative(examples, file)).update(bytes)
    for (const [, name = ''] of bytes.toString().matchAll(/'([\w./-]+\.\w+)'/g)) {
      const path = join(dirname(file), name)
      if (path.startsWith(examples) && isFile(path)) inputs.add(path)
    }
  }
  return hash.digest('hex')
}
