/** What users did to install an earlier release works, or ends with the way that does. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import manifest from '../../../package.json' with { type: 'json' }
import { cudaProviderOf, versionOf } from '../../../src/model/engines/added-engines.ts'

function copy(to: string, ...paths: string[]): void {
  for (const path of paths)
    cpSync(join(import.meta.dirname, '../../..', path), join(to, path), { recursive: true })
}

test('a clone without its build tools, as npm prepares it under --global, names the way that works', async () => {
  await using clone = await mkdtempDisposable(join(tmpdir(), 'medoid-prepare-'))
  copy(clone.path, 'package.json', 'scripts')
  const { status, stderr } = spawnSync(manifest.scripts.prepare, {
    cwd: clone.path,
    shell: true,
    encoding: 'utf8',
  })
  assert.equal(status, 1)
  assert.match(stderr, /^medoid cannot be built.*npm pack\n +npm install --global \S+\s*$/s)
})

test("a project's own runtime with CUDA's provider goes before the bundled one, if it has the same version", async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'medoid-engines-'))
  const modules = join(realpathSync(project.path), 'node_modules')
  const file = 'src/model/engines/added-engines.ts'
  const medoid = join(modules, '../medoid')
  copy(medoid, 'package.json', file)
  const install = (folder: string, version: string) => {
    mkdirSync(dirname(cudaProviderOf(folder)), { recursive: true })
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }))
  }
  const [bundled, own] = [join(medoid, 'node_modules/onnxruntime-node'), join(modules, 'onnxruntime-node')]
  const program = `process.stdout.write(require('./${file}').findPackage('cuda'))`
  const found = () =>
    execFileSync(process.execPath, ['--input-type=commonjs', '-e', program], {
      cwd: medoid,
      encoding: 'utf8',
    })
  install(bundled, versionOf('cuda'))
  install(own, '1.0.0')
  writeFileSync(cudaProviderOf(own), '')
  assert.equal(found(), bundled)
  install(own, versionOf('cuda'))
  assert.equal(found(), own)
})

test("a project's own binding of TensorFlow is used only if it matches medoid's tfjs-core", async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'medoid-engines-'))
  const file = 'src/model/engines/added-engines.ts'
  copy(project.path, 'package.json', file)
  const binding = join(project.path, 'node_modules/@tensorflow/tfjs-node-gpu')
  mkdirSync(binding, { recursive: true })
  writeFileSync(join(binding, 'index.js'), "process.stdout.write('loaded')")
  const load = (version: string) => {
    writeFileSync(join(binding, 'package.json'), JSON.stringify({ version }))
    const program = `require('./${file}').loadPackage('tensorflow')`
    return spawnSync(process.execPath, ['--input-type=commonjs', '-e', program], {
      cwd: project.path,
      env: { ...process.env, MEDOID_ENGINES: '' },
      encoding: 'utf8',
    })
  }
  assert.match(load('3.21.0').stderr, /MODULE_NOT_FOUND/)
  assert.equal(load(versionOf('tensorflow')).stdout, 'loaded')
})
