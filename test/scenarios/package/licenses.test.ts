import assert from 'node:assert/strict'
import {
  existsSync,
  globSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { bundledComponents, packageComponent } from '../../../scripts/packaging/components.ts'
import { libvipsParts } from '../../../scripts/packaging/libvips.ts'
import { licenseFile, readPackage } from '../../../scripts/packaging/licenses.ts'
import { sbomOf } from '../../../scripts/packaging/sbom.ts'
import { root } from '../../../scripts/packaging/version.ts'
import { locked } from '../../../scripts/wheel/packages.ts'

const scratch = mkdtempDisposableSync(join(tmpdir(), 'medoid-licenses-'))
after(scratch.remove)

function folderWith(files: Record<string, string>): string {
  const folder = mkdtempSync(join(scratch.path, 'package-'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  return folder
}

const [libvips = ''] = globSync(join(root, 'node_modules/@img/sharp-libvips-*'))

test('a package without a licence text fails the build', () => {
  const read = (files: Record<string, string>) =>
    readPackage(folderWith({ 'package.json': '{"name":"a","version":"1.0.0","license":"MIT"}', ...files }))
  for (const files of [{}, { LICENSE: '\n' }, { NOTICE: 'Thanks.' }])
    assert.throws(() => read(files), /a 1\.0\.0 has no licence text/)
  assert.equal(licenseFile([read({ LICENSE: 'Terms.' })]), '== a 1.0.0 (MIT) ==\n\nTerms.\n')
})

test('a library in libvips with unknown or unstated terms fails the build', () => {
  for (const readme of ['| libnew | Own License |', '| glib | LGPLv3 |']) {
    const folder = folderWith({ 'README.md': readme, 'versions.json': '{"new":"1"}' })
    assert.throws(() => libvipsParts(folder), /new, a part of libvips, has no licence text/)
  }
})

test('every runtime dependency has a licence text, and the LGPL comes with the GPL that it extends', () => {
  const shipped = Object.keys(locked).filter((path) => locked[path]?.inBundle && existsSync(join(root, path)))
  const text = licenseFile(shipped.map((path) => readPackage(join(root, path))))
  assert.doesNotMatch(text, /^== .* ==\s+^== /m)
  assert.match(text, /GNU LESSER GENERAL PUBLIC LICENSE\s+Version 3.*GNU GENERAL PUBLIC LICENSE\s+Version 3/s)
})

test('the SBOM lists once what is compiled into dist/ and linked into libvips', () => {
  const bundled = bundledComponents()
  const { components }: { components: { name: string; version: string }[] } = JSON.parse(
    sbomOf([...bundled, ...bundled, packageComponent(libvips)], new Date(0)),
  )
  const versionsOf = (name: string) => components.filter((one) => one.name === name).map((one) => one.version)
  for (const name of ['libp2p', 'preact', 'uplot'])
    assert.deepEqual(versionsOf(name), [locked[`node_modules/${name}`]?.version])
  assert.deepEqual(versionsOf('libwebp'), [
    JSON.parse(readFileSync(join(libvips, 'versions.json'), 'utf8')).webp,
  ])
})

test('the SBOM has an author, a time and suppliers, and names the image decoders as scanners do', () => {
  const { metadata, components } = JSON.parse(
    sbomOf([...bundledComponents(), packageComponent(libvips)], new Date(0)),
  )
  assert.deepEqual([metadata.timestamp, metadata.authors.length], ['1970-01-01T00:00:00.000Z', 1])
  const listed: { name: string; version: string; cpe?: string; supplier: { name: string } }[] = components
  const named = (name: string) => listed.find((one) => one.name === name)
  assert.deepEqual(
    ['commander', 'libp2p', 'libwebp'].map((name) => named(name)?.supplier.name),
    ['TJ Holowaychuk', 'libp2p', 'Lovell Fuller'],
  )
  const webp = named('libwebp')
  assert.equal(webp?.cpe, `cpe:2.3:a:webmproject:libwebp:${webp?.version}:*:*:*:*:*:*:*`)
  for (const name of ['libvips', 'libtiff', 'libpng', 'libheif', 'aom']) assert.ok(named(name)?.cpe, name)
})
