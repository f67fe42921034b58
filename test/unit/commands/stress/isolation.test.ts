/** The statements of docs/guides/simulate.md, "Stress-test your model". */
import assert from 'node:assert/strict'
import { appendFile, mkdir, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { describeInputs, requireSameInputs } from '../../../../src/commands/stress/inputs.ts'
import { copyProject, listProject } from '../../../../src/commands/stress/project-copy.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

async function projectWith(parent: string, files: readonly string[]): Promise<string> {
  const project = join(await realpath(parent), 'project')
  for (const file of files) {
    await mkdir(dirname(join(project, file)), { recursive: true })
    await writeFile(join(project, file), 'old')
  }
  return project
}

test('a run has its own checkpoints, and shares data sets, environments and the parent folder', async (t) => {
  await using folder = await makeTemporaryDirectory('medoid-project-')
  await using root = await makeTemporaryDirectory('medoid-copy-')
  const own = ['last.pt', 'saved/best.pt']
  const shared = ['a.csv', '.git/HEAD', 'node_modules/a', 'env/pyvenv.cfg', 'site/identity.key', '../b.csv']
  const project = await projectWith(folder.path, [...own, ...shared])
  const entries = await listProject(project, [join(project, 'a.csv')])
  const copy = await copyProject(project, entries, root.path, t.signal)
  for (const file of [...own, ...shared]) {
    await writeFile(join(copy, file), 'new')
    assert.equal(await readFile(join(project, file), 'utf8'), own.includes(file) ? 'old' : 'new', file)
  }
})

test('a resumed test notices edited code, configuration and data, but no other, added or deleted file', async () => {
  await using folder = await makeTemporaryDirectory('medoid-project-')
  const watched = ['lib/net.py', 'a.yaml', 'a.toml', 'data/a.csv']
  const project = await projectWith(folder.path, [...watched, 'notes.txt'])
  const datasets = [join(project, 'data')]
  const inputs = async () => describeInputs({}, datasets, await listProject(project, datasets))
  const resumeAfter = async (change: () => Promise<void>) => {
    const earlier = await inputs()
    await change()
    requireSameInputs(earlier, await inputs(), 'out')
  }
  const writeTo = (file: string) => () => appendFile(join(project, file), 'more')
  for (const file of watched) await assert.rejects(resumeAfter(writeTo(file)), /COMMAND_INPUTS_CHANGED/, file)
  await resumeAfter(writeTo('notes.txt'))
  await resumeAfter(writeTo('added.py'))
  await resumeAfter(() => rm(join(project, 'lib/net.py')))
})
