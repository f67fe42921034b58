/** Records what a release's `medoid init` writes. Usage: node scripts/releases/record-init.ts NAME CLONE */
import { writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { withSeparateFiles } from '../../test/releases/equal-files.ts'
import { writtenByInit } from '../../test/releases/init-cases.ts'
import { folderOf, releaseFolders } from '../../test/releases/releases.ts'

const [name, clone] = process.argv.slice(2)
if (name === undefined || clone === undefined) throw new Error('Pass the name of a release, and its clone.')
const { init } = await import(pathToFileURL(resolve(clone, 'src/commands/swarm/init.ts')).href)
const text = `${JSON.stringify(await writtenByInit(init), undefined, 2)}\n`
await withSeparateFiles(releaseFolders, () => writeFile(folderOf(name, 'stored/init.json'), text))
