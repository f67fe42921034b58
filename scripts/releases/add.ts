/**
 * Records what a release stores, for the tests in test/releases: `node scripts/releases/add.ts NAME CLONE`. CLONE is a
 * built clone at the release's commit. Commit the new folder, so that the tests need no history. Recordings that exist
 * are kept.
 */
import { existsSync, mkdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { withSeparateFiles } from '../../test/releases/equal-files.ts'
import { folderOf, releaseFolders, versionOf } from '../../test/releases/releases.ts'
import { recordRobustRuns } from './record-robust.ts'
import { recordState } from './record-state.ts'
import { recordStudy } from './record-study.ts'
import { recordSweep } from './record-sweep.ts'

/** Each recorder, by a folder that it writes. */
const recorders = { finished: recordState, robust: recordRobustRuns, sweep: recordSweep, study: recordStudy }

const [name, clone] = process.argv.slice(2)
if (name === undefined || clone === undefined)
  throw new Error('usage: node scripts/releases/add.ts NAME CLONE')

console.log(`Recording ${versionOf(name)}.`)
const stored = folderOf(name, 'stored')
mkdirSync(stored, { recursive: true })
await withSeparateFiles(releaseFolders, async () => {
  for (const [folder, record] of Object.entries(recorders))
    if (!existsSync(join(stored, folder))) await record(resolve(clone, 'bin/medoid.js'), stored)
})
