/**
 * Adds a release to the tests in test/releases: `node scripts/releases/add.ts NAME CLONE`. CLONE is a built clone at the
 * release's commit. Commit the new folder, so that the tests need no history. State directories that exist are kept.
 * Further words record only the behaviour, by the probes whose name contains one of them.
 */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { recordBehaviour } from '../../test/releases/behaviour/recordings.ts'
import { withSeparateFiles } from '../../test/releases/equal-files.ts'
import {
  folderOf,
  type ReleaseRecord,
  releaseFolders,
  versionOf,
  wordsOf,
} from '../../test/releases/releases.ts'
import { readUsage } from '../usage.ts'
import { recordState } from './record-state.ts'
import { recordStudy } from './record-study.ts'
import { recordSweep } from './record-sweep.ts'
import { recordTypes } from './record-types.ts'

const [name, given, ...probes] = process.argv.slice(2)
if (name === undefined || given === undefined)
  throw new Error('usage: node scripts/releases/add.ts NAME CLONE [PROBE ...]')

console.log(`Recording ${versionOf(name)}.`)
mkdirSync(folderOf(name), { recursive: true })
await withSeparateFiles(releaseFolders, async () => {
  if (probes.length === 0) await recordNamesAndFiles(name, resolve(given))
  await recordBehaviour(name, resolve(given), probes)
})

async function recordNamesAndFiles(name: string, clone: string): Promise<void> {
  const folder = folderOf(name)
  const cli = join(clone, 'bin/medoid.js')
  for (const part of ['src', 'stored']) mkdirSync(join(folder, part), { recursive: true })

  const { exports } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'))
  const entries = Object.values<{ default?: string }>(exports).flatMap((target) =>
    target.default === undefined ? [] : [basename(target.default, '.js')],
  )
  const values: ReleaseRecord['values'] = {}
  for (const entry of entries) {
    const types = recordTypes(clone, entry, name)
    values[entry] = types.values
    writeFileSync(join(folder, 'stored', `types-${entry}.ts`), types.text)
    // The examples import ../src/, and find today's code there.
    writeFileSync(join(folder, 'src', `${entry}.ts`), `export * from '../../../../src/${entry}.ts'\n`)
  }
  const record: ReleaseRecord = { values, commands: (await readUsage(cli)).flatMap(wordsOf) }
  writeFileSync(join(folder, 'stored/release.json'), `${JSON.stringify(record, undefined, 1)}\n`)

  // The type check compiles the examples of the top folder. One that imports private modules holds no promise.
  const isInternal = (path: string) =>
    path.endsWith('.ts') && /'\.\.\/src\/[\w-]+\//.test(readFileSync(path, 'utf8'))
  const filter = (path: string) => !/(?:\.md|__pycache__)$/.test(path) && !isInternal(path)
  cpSync(join(clone, 'examples'), join(folder, 'examples'), { recursive: true, filter })
  if (!existsSync(join(folder, 'stored/finished'))) await recordState(cli, join(folder, 'stored'))
  if (!existsSync(join(folder, 'stored/sweep'))) await recordSweep(cli, join(folder, 'stored'))
  if (record.commands.includes('medoid init --all-settings'))
    await recordSettings(cli, join(folder, 'stored'))
  if (record.commands.includes('medoid study up') && !existsSync(join(folder, 'stored/study')))
    await recordStudy(cli, join(folder, 'stored'))
}

/** A short swarm file does not show which settings its release knows. */
async function recordSettings(cli: string, folder: string): Promise<void> {
  await using scratch = await makeTemporaryDirectory('medoid-release-')
  const file = 'all-settings.yaml'
  execFileSync(process.execPath, [cli, 'init', file, '--all-settings', '--data', 'state'], {
    cwd: scratch.path,
  })
  cpSync(join(scratch.path, file), join(folder, file))
}
