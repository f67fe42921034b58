/** What every release offered still works. The type check holds its types and its examples. */
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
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
import { folderOf, readRecord, releases, restoreDirectory, wordsOf } from './releases.ts'

test('the releases are found', () => {
  for (const release of [
    '8ddb182',
    'f7370257',
    'c2db4067',
    'bcc3c1fb',
    'b1114abd',
    '7105fb2c',
    '1942febc',
    '616f8cde',
    '2bb7ed15',
    'ce0d7e40',
  ])
    assert.ok(releases.includes(release), release)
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

for (const release of releases)
  describe(release, () => {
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
      const files = globSync(folderOf(release, 'examples/*.ts')).filter((file) =>
        readFileSync(file, 'utf8').includes('export const scenario'),
      )
      assert.ok(files.length >= 10)
      for (const file of files) assert.ok((await readScenarioFile(file)).scenario.arms.length > 3, file)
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
