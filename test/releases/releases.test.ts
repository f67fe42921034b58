/** What every release offered still works. The type check holds its types and its examples. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, test } from 'node:test'
import { readUsage } from '../../scripts/usage.ts'
import { readScenarioFile } from '../../src/commands/research/scenario-file.ts'
import { readTensorFile } from '../../src/model/files/model-file.ts'
import { readIdentity } from '../../src/peer/identity.ts'
import { swarmIdOf, verifyDocument } from '../../src/peer/membership/swarm-document.ts'
import { readFirstReleaseRun } from '../../src/state/first-release.ts'
import { keyPath, modelPath, readMembership } from '../../src/state/state-directory.ts'
import { releaseOfCommit } from '../../src/swarm-file/features.ts'
import { parseSwarmDescription, readSwarmFile } from '../../src/swarm-file/swarm-file.ts'
import { makeTemporaryDirectory } from '../../src/util/temporary-directory.ts'
import { digestOfExample } from './example-digest.ts'
import {
  folderOf,
  readRecord,
  releases,
  restoreDirectory,
  restoreFiles,
  versionOf,
  wordsOf,
} from './releases.ts'

test('every recorded release is listed', () => {
  assert.deepEqual(
    globSync('*/stored', { cwd: import.meta.dirname })
      .map(dirname)
      .sort(),
    releases,
  )
})

test('every command, flag and choice of every release still exists', async () => {
  // The help no longer offers these. test/unit/commands/swarm/declare.test.ts shows that they are accepted.
  const unlisted = Object.keys(releaseOfCommit).map((commit) => `medoid up --oldest-member ${commit}`)
  const today = new Set([...(await readUsage()).flatMap(wordsOf), ...unlisted])
  const recorded = releases.flatMap((release) => readRecord(release).commands)
  assert.ok(recorded.includes('medoid up --backend wasm') && recorded.includes('medoid up --data VALUE'))
  assert.deepEqual(
    recorded.filter((words) => !today.has(words)),
    [],
  )
})

/** Returns the folder of the copies. A linked example would import the neighbours that it had in an older release. */
async function copyExamples(release: string, project: string): Promise<string> {
  const examples = join(project, 'examples')
  await restoreFiles(release, 'examples', examples)

  await writeFile(join(project, 'package.json'), '{ "type": "module" }')
  await mkdir(join(project, 'node_modules'))
  await symlink(join(import.meta.dirname, '../..'), join(project, 'node_modules/medoid'))
  await symlink(join(import.meta.dirname, '../../src'), join(project, 'src'))
  return examples
}

const loadedExamples = new Set<string>()

for (const release of releases)
  describe(versionOf(release), () => {
    test('every value is still exported', async () => {
      for (const [entry, names] of Object.entries(readRecord(release).values)) {
        const exported = await import(`../../src/${entry}.ts`)
        assert.ok(names.length > 10)
        assert.deepEqual(
          names.filter((name) => !(name in exported)),
          [],
        )
      }
    })

    test('no refactoring has pointed one of its examples at the present source', () => {
      for (const file of globSync(folderOf(release, 'examples/**/*.ts')))
        for (const [, path = ''] of readFileSync(file, 'utf8').matchAll(/from '(\.\.\/[^']+)'/g))
          assert.ok(join(dirname(file), path).startsWith(folderOf(release)), `${file} imports ${path}`)
    })

    test('the scenarios among its examples load', async () => {
      await using project = await makeTemporaryDirectory('medoid-release-')
      const examples = await copyExamples(release, project.path)
      const files = globSync(join(examples, '*.ts')).filter((file) =>
        readFileSync(file, 'utf8').includes('export const scenario'),
      )
      assert.ok(files.length >= 10)

      for (const file of files) {
        const digest = digestOfExample(examples, file)
        if (loadedExamples.has(digest)) continue

        assert.ok((await readScenarioFile(file)).scenario.arms.length > 3, file)
        loadedExamples.add(digest)
      }
    })

    test('its swarm file and its state directories open: key, settings and model', async (t) => {
      await readSwarmFile(folderOf(release, 'stored/swarm.yaml'))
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
