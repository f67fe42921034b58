import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { behaviours, hasBehaviour } from '../../../src/util/behaviours.ts'
import { root } from '../../harness/markdown.ts'

const pythonTable = 'python/medoid/_edition.py'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')
const sources = globSync(['src/**/*.ts', 'python/medoid/**/*.py'], { cwd: root })

/** Returns the names that the first group of `pattern` matches in the sources. */
function namesInSources(pattern: RegExp): Set<string | undefined> {
  return new Set(sources.flatMap((path) => [...read(path).matchAll(pattern)].map(([, name]) => name)))
}

/** Matches `edition`, `editionOf(settings)` or `(plan.edition ?? 1)` on either side of a comparison, or in a `switch`. */
function comparesEdition(line: string): boolean {
  const edition = String.raw`(?:\b|_)(?:edition|EDITION|newestEdition)(?:Of)?\b`
  const suffix = String.raw`(?:\([^()]*\)|['"\])]| \?\? \d)*`
  const comparison = ' (?:[<>]=?|[=!]==?) '
  const forms = [
    `${edition}${suffix}${comparison}(?!undefined)`,
    String.raw`${comparison}[\w.?(]*${edition}`,
    String.raw`switch \(.*${edition}`,
  ]
  return forms.some((form) => new RegExp(form).test(line))
}

test('a behaviour applies from the edition that introduces it, and no edition means edition 1', () => {
  const applies = [undefined, 1, 2, 3].map((edition) => hasBehaviour({ edition }, 'errorFeedback'))
  assert.deepEqual(applies, [false, false, true, true])
})

test('the search for comparisons finds each usual form', () => {
  const lines = [
    'if (editionOf(swarm.settings) >= 2) throw error',
    'const isNew = (plan.edition ?? 1) >= 2',
    "Number(valueAt(settings, ['edition'])) >= 2",
    'state.run?.edition !== 1',
    'if (1 < run.edition) return',
    'switch (settings.edition) {',
    'if edition() < 2:',
    'os.environ.get("MEDOID_EDITION") == "2"',
  ]
  for (const line of lines) assert.ok(comparesEdition(line), line)
})

test('only the tables of behaviours compare an edition', () => {
  const comparisons = sources.flatMap((path) =>
    read(path)
      .split('\n')
      .filter((line) => /edition/i.test(line) && comparesEdition(line))
      .map(() => path),
  )
  // The setting's module drops `edition: 1` before the settings are signed, and orders editions for earlier releases.
  assert.deepEqual(comparisons.sort(), [
    pythonTable,
    'src/settings/edition.ts',
    'src/settings/edition.ts',
    'src/util/behaviours.ts',
  ])
})

test('the code asks for every behaviour', () => {
  const used = namesInSources(/has(?:Behaviour|_behaviour)\([^'"()]*['"](\w+)['"]/g)
  assert.deepEqual(used, new Set(Object.keys(behaviours)))
})

test("the Python package's table has the behaviours that it asks for, with the same editions", () => {
  const rows = [...read(pythonTable).matchAll(/^ {4}"(\w+)": (\d+),$/gm)]
  const used = namesInSources(/has_behaviour\("(\w+)"/g)
  assert.deepEqual(
    rows.map(([, name, edition]) => [name, Number(edition)]).sort(),
    Object.entries(behaviours)
      .filter(([name]) => used.has(name))
      .sort(),
  )
})
