/** The script that trims the dependencies runs in every installation of a clone, whatever its package manager. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, linkSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

test("it survives pnpm's layout and a missing node_modules, and leaves pnpm's store alone", async () => {
  await using clone = await mkdtempDisposable(join(tmpdir(), 'medoid-trim-'))
  const at = (...path: string[]) => join(clone.path, ...path)
  const script = 'scripts/trim-dependencies.js'
  cpSync(join(import.meta.dirname, '../../..', script), at(script))
  writeFileSync(at('package.json'), '{ "type": "module" }')
  const trim = () => execFileSync(process.execPath, [at(script)], { stdio: 'pipe' })
  trim()

  const real = at('node_modules/.pnpm/onnxruntime-node@1/node_modules/onnxruntime-node')
  const binaries = [`${process.platform}/${process.arch}`, 'other/x64'].map((name) =>
    join(real, 'bin/napi-v6', name),
  )
  for (const folder of binaries) mkdirSync(folder, { recursive: true })
  const manifest = '{ "scripts": { "postinstall": "download" } }'
  writeFileSync(at('stored'), manifest)
  linkSync(at('stored'), join(real, 'package.json'))
  symlinkSync(real, at('node_modules/onnxruntime-node'))
  trim()
  assert.deepEqual(
    binaries.map((folder) => existsSync(folder)),
    [true, false],
  )
  assert.equal(readFileSync(join(real, 'package.json'), 'utf8'), '{}')
  assert.equal(readFileSync(at('stored'), 'utf8'), manifest)
})
