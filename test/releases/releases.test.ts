/** What every release stored still opens. The type check holds the newest release's examples and guide programs. */

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, test } from 'node:test'
import { chooseStateDirectory } from '../../src/daemon/launch/choose-state-directory.ts'
import { readFirstReleaseRun } from '../../src/daemon/state/first-release.ts'
import { keyPath } from '../../src/daemon/state/key-place.ts'
import { modelPath, readMembership } from '../../src/daemon/state/state-directory.ts'
import { readScenarioFile } from '../../src/lab/sweeps/scenario-file.ts'
import { readTensorFile } from '../../src/model/files/model-file.ts'
import { readIdentity } from '../../src/peer/identity.ts'
import { swarmIdOf, verifyDocument } from '../../src/peer/membership/swarm-document.ts'
import { parseSwarmDescription, readSwarmFile } from '../../src/settings/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import {
  folderOf,
  newestRelease,
  releases,
  restoreDirectory,
  restoreExamples,
  storedSince,
  versionOf,
} from './releases.ts'

test('every recorded release is listed', () => {
  assert.deepEqual(
    globSync('*/stored', { cwd: import.meta.dirname })
      .map(dirname)
      .sort(),
    releases,
  )
})

test(`the scenarios among the examples of ${versionOf(newestRelease)} load`, async () => {
  await using project = await makeTemporaryDirectory('medoid-release-')
  const examples = await restoreExamples(project.path)
  await writeFile(join(project.path, 'package.json'), '{ "type": "module" }')
  await mkdir(join(project.path, 'node_modules'))
  await symlink(join(import.meta.dirname, '../..'), join(project.path, 'node_modules/medoid'))
  const files = globSync(join(examples, '*.ts')).filter((file) =>
    readFileSync(file, 'utf8').includes('export const scenario'),
  )
  assert.ok(files.length >= 10)

  for (const file of files) assert.ok((await readScenarioFile(file)).scenario.arms.length > 3, file)
})

for (const release of releases)
  describe(versionOf(release), () => {
    test('its swarm files and its state directories open: key, settings and model', async (t) => {
      for (const file of globSync(folderOf(release, 'stored/*.yaml'))) await readSwarmFile(file)
      const names = globSync('**/swarm.json', { cwd: folderOf(release, 'stored') }).map(dirname)
      assert.ok(names.length >= 3)
      const root = await mkdtemp(join(tmpdir(), 'medoid-release-'))
      t.after(() => rm(root, { recursive: true }))
      for (const name of names) {
        const data = join(root, name)
        await restoreDirectory(release, name, data)
        const { document, signed } = (await readMembership(data)) ?? assert.fail(name)
        assert.equal(swarmIdOf(document), signed.roster.swarmId)
        const identity = await readIdentity(keyPath(data))
        assert.ok(signed.roster.members.some(({ peer }) => peer === identity?.peer))
        assert.equal(parseSwarmDescription(document.description).settings.n, signed.roster.members.length)
        assert.ok((await readTensorFile(modelPath(data))).tensors.length > 0)
        if (release === '8ddb182') assert.equal((await readFirstReleaseRun(data))?.peer, identity?.peer)
        else await verifyDocument(document)
      }
    })
  })

for (const release of storedSince('c2db4067'))
  test(`a founder of ${versionOf(release)} finds its stopped run by its swarm file, and does not begin anew`, async () => {
    await using project = await makeTemporaryDirectory('medoid-release-')
    const founder = join('.medoid', 'founder')
    await restoreDirectory(release, 'stopped/1', join(project.path, founder))
    const swarm = await readSwarmFile(folderOf(release, 'stored/swarm.yaml'))

    const home = process.cwd()
    process.chdir(project.path)
    try {
      assert.equal(await chooseStateDirectory({ kind: 'found', swarm }, { isPeek: true }), founder)
    } finally {
      process.chdir(home)
    }
  })
