/** Other programs write to the home folder all the time, and macOS asks the user before it lets one search there. */
import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { snapshotRoot, takeSnapshot } from '../../../../src/daemon/project/snapshot.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const othersFiles = ['.zsh_history', 'Library/Messages/chat.db', 'Documents/letter.txt']

interface Layout {
  /** Paths start at the home folder. */
  readonly project?: string
  readonly dataset?: string
  readonly links?: Readonly<Record<string, string>>
  /** The files that the script writes. */
  readonly written?: readonly string[]
  /** The folder that the script opens by a relative path from its copy. */
  readonly opened?: string
}

/** Returns the warnings of a simulation, during which other programs write too. */
async function simulate(t: TestContext, layout: Layout): Promise<string> {
  const { dataset, links = {}, written = [], opened } = layout
  await using top = await makeTemporaryDirectory('medoid-test-')
  const home = join(fs.realpathSync(top.path), 'Users', 'me')
  const project = join(home, layout.project ?? 'digits')
  const write = (name: string) => {
    fs.mkdirSync(dirname(join(home, name)), { recursive: true })
    fs.writeFileSync(join(home, name), '-')
  }

  const { HOME } = process.env
  t.after(() => Object.assign(process.env, { HOME }))
  process.env.HOME = home
  fs.mkdirSync(project, { recursive: true })
  for (const name of [...othersFiles, ...written, 'Documents/model.pt', 'rows.csv']) write(name)
  for (const [name, target] of Object.entries(links)) fs.symlinkSync(join(home, target), join(home, name))

  const datasets = dataset === undefined ? [] : [join(home, dataset)]
  await using snapshot = await takeSnapshot(project, { commands: [], datasets, copies: 1, dataOption: '' })
  // The times of files lag by up to a tick of the kernel's clock.
  await setTimeout(20)
  if (opened !== undefined) fs.readdirSync(join(snapshotRoot(snapshot.source), home, opened))
  for (const name of [...othersFiles, ...written]) write(name)

  return (await snapshot.checkOriginals()).join('\n')
}

/** Imitates a file system on which following a link leaves no trace. */
function dropAccessTimes(t: TestContext): void {
  const { lstatSync } = fs
  const lstat = t.mock.method(fs, 'lstatSync', (...call: Parameters<typeof lstatSync>) => {
    const stats = lstatSync(...call)
    return stats && Object.assign(stats, { atimeMs: 0 })
  })
  syncBuiltinESMExports()
  t.after(() => {
    lstat.mock.restore()
    syncBuiltinESMExports()
  })
}

const layouts: Readonly<Record<string, Layout>> = {
  'a project in the home folder': {},
  'a project in Documents': { project: 'Documents/digits' },
  'a link to a file in Documents': { links: { 'digits/model.pt': 'Documents/model.pt' } },
  'a link to the home folder': { links: { 'digits/home': '.' } },
  'a data set in the home folder': { dataset: 'rows.csv' },
  'a script that reaches the home folder from a shared one': { project: '../Shared/digits', opened: '.' },
}

for (const hasAccessTimes of [true, false])
  for (const [name, layout] of Object.entries(layouts))
    test(`${name}, ${hasAccessTimes ? 'with' : 'without'} access times: no file of another program is named`, async (t) => {
      if (!hasAccessTimes) dropAccessTimes(t)
      assert.equal(await simulate(t, layout), '')
    })

test('without access times, changes in the project, its packages and its data set are still named', async (t) => {
  dropAccessTimes(t)
  const written = ['digits/best.pt', 'digits/node_modules/a/cache', 'digits/.venv/pyvenv.cfg', 'scans/cache']

  const warnings = await simulate(t, { written, dataset: 'scans' })

  assert.match(
    warnings,
    /changed: \.venv\/pyvenv\.cfg, best\.pt, node_modules\/a\/cache, \S+\/scans\/cache\./,
  )
})

test('a project that is the home folder, as in many containers, is searched', async (t) => {
  const warnings = await simulate(t, { project: '.', written: ['best.pt'] })

  assert.match(warnings, /best\.pt/)
})
