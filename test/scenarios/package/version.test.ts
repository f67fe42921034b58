import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { outdatedFiles, root } from '../../../scripts/packaging/version.ts'

test('the Python package and the manual have the version of package.json', () => {
  assert.deepEqual([...outdatedFiles().keys()], [], 'Run: npm run version')
})

test('a new version reaches each copy', () => {
  const files = outdatedFiles('99.1.2')
  assert.match(`${files.get('python/pyproject.toml')}`, /^version = "99\.1\.2"$/m)
  assert.match(`${files.get('python/medoid/__init__.py')}`, /^__version__ = "99\.1\.2"$/m)
  assert.match(`${files.get('docs/install.md')}`, /medoid==99\.1\.2\n.*medoid-99\.1\.2\.tgz/s)
})

test('the manual installs no file by a pattern, which a shell expands to 0.10.0 and then 0.9.0', () => {
  for (const path of globSync('{README.md,docs/**/*.md}', { cwd: root }))
    assert.doesNotMatch(readFileSync(join(root, path), 'utf8'), /install .*\*\S*\.(?:tgz|whl)/, path)
})
