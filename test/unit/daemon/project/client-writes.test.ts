/** What both clients do with a write that would leave a copy of the project. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { workInCopies } from '../../../../src/daemon/project/run-folders.ts'
import { openScriptCopy } from '../../../../src/daemon/project/script-copy.ts'
import { takeSnapshot } from '../../../../src/daemon/project/snapshot.ts'
import { quoteWord } from '../../../../src/util/shell-command.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

const root = join(import.meta.dirname, '../../../..')

/** Each program defines `write`, `read`, `remove`, `makeFolder` and `print`, so that one text serves both languages. */
const clients = {
  Python: (code: string) => [
    'python3',
    '-B',
    '-c',
    `import os, pathlib, shutil, medoid
write = lambda path: pathlib.Path(path).write_text("new")
read = lambda path: pathlib.Path(path).read_text()
remove = lambda path: (shutil.rmtree if os.path.isdir(path) else os.remove)(path)
makeFolder = os.makedirs
${code}`,
  ],
  TypeScript: (code: string) => [
    process.execPath,
    '--input-type=module',
    '-e',
    `import fs from 'node:fs'
import '${join(root, 'src/client.ts')}'
const write = (path) => fs.writeFileSync(path, 'new')
const read = (path) => fs.readFileSync(path, 'utf8')
const remove = (path) => fs.rmSync(path, { recursive: true })
const makeFolder = (path) => fs.mkdirSync(path, { recursive: true })
const print = console.log
${code}`,
  ],
}

const originals = ['src/notes', 'models/last', 'models/first', 'models/older/1', 'models/kept', 'data/a.csv']

async function makeRepository(t: TestContext) {
  const folder = await makeTemporaryDirectory('medoid-test-')
  t.after(folder.remove)
  const top = fs.realpathSync(folder.path)
  for (const name of originals) {
    fs.mkdirSync(dirname(join(top, name)), { recursive: true })
    fs.writeFileSync(join(top, name), 'old')
  }
  const describe = () =>
    fs
      .globSync('**', { cwd: top, withFileTypes: true })
      .map((entry) => join(entry.parentPath, entry.name))
      .map((path) => [path, fs.statSync(path).isFile() && fs.readFileSync(path, 'utf8')])
      .sort()
  const before = describe()
  const [project, dataset] = [join(top, 'src'), join(top, 'data/a.csv')]
  const env = { ...process.env, PYTHONPATH: join(root, 'python'), MEDOID_DATASET: dataset }
  const run = (command: string) => {
    const result = spawnSync(command, { shell: true, encoding: 'utf8', env })
    assert.deepEqual(describe(), before)
    return result
  }

  return {
    top,
    async asMember(words: readonly string[]) {
      const options = { commands: [], datasets: [dataset], copies: 2, dataOption: '' }
      await using snapshot = await takeSnapshot(project, options)
      await using folders = await workInCopies(snapshot.source, [1])
      return run(folders.commandOf(1, words.map(quoteWord).join(' ')))
    },
    async asExtraStart(words: readonly string[]) {
      await using copy = await openScriptCopy({ command: words.map(quoteWord).join(' '), project, dataset })
      return run(copy.command)
    },
  }
}

for (const [language, commandOf] of Object.entries(clients)) {
  for (const start of ['asMember', 'asExtraStart'] as const)
    test(`${language}, ${start}: changes behind .. stay in the copy`, async (t) => {
      const code = `write('../models/last')
remove('../models/first')
remove('../models/older')
makeFolder('../data/cache/rows')
write('../data/cache/rows/1')
print(read('../models/last'), read('../models/kept'), read('../data/cache/rows/1'), read('../data/a.csv'))`

      const { stdout, stderr } = await (await makeRepository(t))[start](commandOf(code))

      assert.equal(stdout, 'new old new old\n', stderr)
    })

  test(`${language}: a member writes neither beside its data nor into the real project`, async (t) => {
    const { top, asMember } = await makeRepository(t)
    for (const name of ['data/cache', 'src/cache', 'src/notes']) {
      const { stderr } = await asMember(commandOf(`write('${join(top, name)}')`))
      assert.match(stderr, /which all members on this machine share/)
    }
  })
}
