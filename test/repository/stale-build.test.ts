/** `bin/medoid.js` runs `dist/`. In a clone, it must warn if `dist/` was built from other sources. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { pathToFileURL } from 'node:url'

/** Creates a tiny clone with a current build. Returns a function that gives the path of a file in it. */
async function builtClone(t: TestContext): Promise<(path: string) => string> {
  const directory = mkdtempSync(join(tmpdir(), 'medoid-clone-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const at = (path: string) => join(directory, path)
  for (const file of ['package.json', 'bin/medoid.js', 'scripts/source-digest.js'])
    cpSync(join(import.meta.dirname, '../..', file), at(file))
  for (const folder of ['src/attack', 'dist']) mkdirSync(at(folder), { recursive: true })
  for (const source of ['src/cli.ts', 'src/attack/a.ts']) writeFileSync(at(source), 'one')
  writeFileSync(at('dist/cli.js'), "console.log('ran')")
  const { recordBuild, sourceDigest } = await import(pathToFileURL(at('scripts/source-digest.js')).href)
  recordBuild(at('dist'), { digest: sourceDigest(), readAt: new Date() })
  return at
}

function stderrOf(bin: string): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, [bin], { encoding: 'utf8' })
  assert.deepEqual([status, stdout], [0, 'ran\n'])
  return stderr
}

type Change = (at: (path: string) => string) => void

const outdating: Readonly<Record<string, Change>> = {
  'a source is edited': (at) => writeFileSync(at('src/attack/a.ts'), 'two'),
  'a source is added': (at) => writeFileSync(at('src/b.ts'), ''),
  'a source is renamed': (at) => renameSync(at('src/attack/a.ts'), at('src/attack/b.ts')),
  'a dependency changes': (at) => writeFileSync(at('package-lock.json'), '{}'),
  'the build did not finish': (at) => rmSync(at('dist/sources.sha256')),
}

for (const [name, change] of Object.entries(outdating))
  test(`medoid warns if ${name}`, async (t) => {
    const at = await builtClone(t)
    change(at)
    assert.match(stderrOf(at('bin/medoid.js')), /npm run build.*npx node src\/cli\.ts/)
  })

const harmless: Readonly<Record<string, Change>> = {
  'only the time of a source changes': (at) => utimesSync(at('src/attack/a.ts'), 4e9, 4e9),
  'an editor leaves a backup': (at) => writeFileSync(at('src/attack/a.ts~'), ''),
  'it is an installed package, whose src has only Markdown': (at) => {
    for (const path of ['src/cli.ts', 'src/attack', 'scripts']) rmSync(at(path), { recursive: true })
    writeFileSync(at('src/README.md'), '')
  },
}

for (const [name, change] of Object.entries(harmless))
  test(`medoid does not warn if ${name}`, async (t) => {
    const at = await builtClone(t)
    change(at)
    assert.equal(stderrOf(at('bin/medoid.js')), '')
  })
