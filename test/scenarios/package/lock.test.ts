/** `npm ci` downloads only from the registry. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

// npm 11 ignores `allowScripts` for bundled dependencies, and runs the script of each that the lock file marks.
// onnxruntime-node's script downloads from NuGet, and its failure would fail `npm ci`.
test('the lock file marks no dependency of the package as having an install script', () => {
  const { packages }: { packages: Record<string, { dev?: boolean; hasInstallScript?: boolean }> } =
    JSON.parse(readFileSync(new URL('../../../package-lock.json', import.meta.url), 'utf8'))
  const marked = Object.keys(packages).filter(
    (path) => packages[path]?.hasInstallScript && !packages[path].dev,
  )
  assert.deepEqual(marked, [], `Remove "hasInstallScript" from ${marked} in package-lock.json.`)
})
