/** Real git and real npm say which files they take. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { findExposure } from '../../../../src/daemon/state/exposed-secret.ts'
import { ignoreSecret } from '../../../../src/daemon/state/ignore-files.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { makeStateDirectory } from '../../../../src/daemon/state/state-directory.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const token = JSON.stringify({ port: 4000, token: 'a'.repeat(32) })
const manifest = (files?: string[]) => JSON.stringify({ name: 'digits', version: '1.0.0', files })

/** Creates a git repository that is also an npm package, and has these files. */
async function makeProject(files: Record<string, string> = {}) {
  const home = await makeTemporaryDirectory('medoid-test-')
  const path = (name: string) => join(home.path, 'project', name)
  const env = { PATH: process.env.PATH, HOME: home.path, npm_config_update_notifier: 'false' }
  const run = (program: string, ...words: string[]) =>
    execFileSync(program, words, { cwd: path('.'), env, encoding: 'utf8', stdio: 'pipe' })
  const write = (name: string, text: string) => {
    mkdirSync(dirname(path(name)), { recursive: true })
    writeFileSync(path(name), text, { mode: 0o600 })
  }
  const withoutSetUp = (names: string[]) =>
    names.filter((name) => !/^$|^package\.json$|\.(?:git|npm)ignore$/.test(name)).sort()

  for (const [name, text] of Object.entries({ 'package.json': manifest(), ...files })) write(name, text)
  run('git', 'init', '--quiet')

  return {
    path,
    write,
    read: (name: string) => readFileSync(path(name), 'utf8'),
    async createKey(data: string) {
      await makeStateDirectory(path(data))
      await openKey(path(data), silentLog)
    },
    staged() {
      run('git', 'add', '--all')
      return withoutSetUp(run('git', 'ls-files', '-z').split('\0'))
    },
    packed() {
      const [{ files }] = JSON.parse(run('npm', 'pack', '--dry-run', '--json', '--offline'))
      return withoutSetUp(files.map((file: { path: string }) => file.path))
    },
    warning: async (name: string) => (await findExposure(path(name)))?.message,
    [Symbol.asyncDispose]: home.remove,
  }
}

test("git and npm take no secret of a state directory, and all of the user's files", async () => {
  const own = ['fixtures/identity.key', 'options.json', 'page.json', 'site1/train.py', 'site2/notes.md']
  await using project = await makeProject(Object.fromEntries(own.map((name) => [name, '{}'])))
  project.write('site2/.npmignore', 'other')

  for (const data of ['.', 'site1', 'site2', 'new/site3', '.medoid/founder']) {
    await project.createKey(data)
    for (const name of ['medoid.log', 'medoid.log.1', 'identity.key.77.tmp'])
      project.write(`${data}/${name}`, '-')
    assert.equal(await project.warning(`${data}/identity.key`), undefined)
  }
  project.write('.medoid/founder/model.safetensors', '-')
  project.write('new/site3/added-later.csv', '-')

  const expected = [...own, 'new/site3/added-later.csv'].sort()
  assert.deepEqual(project.staged(), expected)
  assert.deepEqual(project.packed(), expected)
})

test("the user's ignore files keep their text and their effect, and get each line once", async () => {
  const before = { '.gitignore': '!identity.key\r\nprivate.csv', '.npmignore': 'private.csv\n' }
  await using project = await makeProject({ ...before, 'private.csv': '-', 'train.ts': '-' })

  await project.createKey('.')
  const after = Object.keys(before).map(project.read)
  await project.createKey('.')

  for (const [name, text] of Object.entries(before)) assert.ok(project.read(name).startsWith(text))
  assert.deepEqual(Object.keys(before).map(project.read), after)
  assert.deepEqual(project.staged(), ['train.ts'])
  assert.deepEqual(project.packed(), ['train.ts'])
})

test('a start also protects the directories that an earlier release left beside or within its own', async () => {
  await using project = await makeProject({
    '.medoid/peer-2/identity.key': '-',
    '.medoid/simulate/page.json': token,
    '.medoid/rehearsal/run-1/site-1/identity.key': '-',
    '.medoid/mine/notes.md': '-',
    'study/page.json': token,
    'study/runs/001/state/identity.key': '-',
  })

  for (const data of ['.medoid/founder', 'study']) await makeStateDirectory(project.path(data))

  assert.deepEqual(project.staged(), ['.medoid/mine/notes.md'])
  assert.deepEqual(project.packed(), ['.medoid/mine/notes.md'])
})

test('a package whose files name a state directory or its model gets the model, and no key', async () => {
  const models = [
    '.medoid/founder/model.safetensors',
    '.medoid/peer-1/model.safetensors',
    'site1/model.safetensors',
  ]
  const files = ['.medoid/founder/model.safetensors', '.medoid/peer-1', 'site1']
  await using project = await makeProject({ 'package.json': manifest(files) })

  for (const model of models) {
    await project.createKey(dirname(model))
    project.write(model, '-')
  }

  assert.deepEqual(project.packed(), models)
})

test('a deleted * stays deleted, and exposes the model but not the key', async () => {
  const [ignoreFile, model] = ['.medoid/founder/.gitignore', '.medoid/founder/model.safetensors']
  await using project = await makeProject({ [model]: '-' })
  await project.createKey('.medoid/founder')

  project.write(ignoreFile, project.read(ignoreFile).replace('\n*\n', '\n'))
  await project.createKey('.medoid/founder')

  assert.deepEqual(project.staged(), [model])
})

test('a key that git already tracks gets a warning', async () => {
  await using project = await makeProject({ 'site1/identity.key': '-' })
  assert.deepEqual(project.staged(), ['site1/identity.key'])

  await makeStateDirectory(project.path('site1'))

  assert.match(`${await project.warning('site1/identity.key')}`, /^DAEMON_SECRET_EXPOSED.*git rm --cached/)
})

test('an ignore file that medoid cannot extend stays as it is, and the key gets a warning', async () => {
  const wide = Buffer.from('data\n', 'utf16le').toString()
  await using project = await makeProject({
    shared: 'data\n',
    'wide/.gitignore': wide,
  })
  mkdirSync(project.path('linked'))
  symlinkSync('../shared', project.path('linked/.gitignore'))

  for (const data of ['linked', 'wide']) {
    await project.createKey(data)
    assert.match(`${await project.warning(`${data}/identity.key`)}`, /git may take it/, data)
  }
  assert.deepEqual(['shared', 'wide/.gitignore'].map(project.read), ['data\n', wide])
})

test('a secret with an odd name hides no other file', async () => {
  const secrets = ['my ward.ledger', '[ab].ledger', '#{a,b}!.ledger', 'größe+(a).ledger']
  const own = ['a.ledger', 'inner/my ward.ledger']
  await using project = await makeProject(Object.fromEntries([...secrets, ...own].map((name) => [name, '-'])))

  for (const name of secrets) ignoreSecret(project.path(name))

  assert.deepEqual(project.staged(), own)
  assert.deepEqual(project.packed(), own)
})
