/** The statements of docs/guides/simulate.md, "Stress-test your model". */
import assert from 'node:assert/strict'
import { appendFile, mkdir, realpath, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { describeInputs, listCodeFiles, requireSameInputs } from '../../../../src/lab/stress/inputs.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

async function projectWith(parent: string, files: readonly string[]): Promise<string> {
  const project = join(await realpath(parent), 'project')
  for (const file of files) {
    await mkdir(dirname(join(project, file)), { recursive: true })
    await writeFile(join(project, file), 'old')
  }
  return project
}

test('a resumed test notices edited code, configuration and data, but no other, added or deleted file', async () => {
  await using folder = await makeTemporaryDirectory('medoid-project-')
  const watched = ['lib/net.py', 'a.yaml', 'a.toml', 'data/a.csv']
  const project = await projectWith(folder.path, [...watched, 'notes.txt'])
  const datasets = [join(project, 'data')]
  const inputs = async () => describeInputs({}, [...datasets, ...(await listCodeFiles(project, datasets))])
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
