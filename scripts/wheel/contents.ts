/**
 * Lists the files of a wheel. `medoid` is the Python package, and `medoid_daemon` has the layout of the npm package.
 * That includes a second copy of the Python package, which the daemon lends to scripts in other environments.
 */
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { licenseOf } from '../bundle.ts'
import { withoutDeadLinks } from './manual.ts'
import { download, packagesFor } from './packages.ts'
import type { Platform } from './platforms.ts'
import type { Entry } from './zip.ts'

const root = join(import.meta.dirname, '../..')
const { version, description } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const daemon = 'medoid_daemon'
const info = `medoid-${version}.dist-info`

export const wheelName = ({ tag }: Platform): string => `medoid-${version}-py3-none-${tag}.whl`

const typesAndMaps = /\.(?:[cm]?ts|map)$/
const pythonFiles = /^(?:medoid\.py|medoid\/(?:\w+\.py|py\.typed)?)$/

/** @param scratch a folder for downloads */
export function wheelContents(platform: Platform, scratch: string): Entry[] {
  const node = download(platform.node, scratch)
  const isThisMachine = platform.os === process.platform && platform.cpu === process.arch
  const packages = Array.from(packagesFor(platform), ([path, one]) => ({
    path,
    folder: one.os && !isThisMachine ? download(one, scratch) : join(root, path),
  }))
  const inPage = ['preact', 'uplot'].map((name) => join(root, 'node_modules', name))
  const notices = [...packages.map(({ folder }) => folder), ...inPage].map(licenseOf)
  const licenses = [
    file('LICENSE', join(root, 'LICENSE')),
    file('NODE-LICENSE.txt', join(node, 'LICENSE')),
    file('BUNDLED-LICENSES.txt', join(root, 'dist/BUNDLED-LICENSES.txt')),
    text('PACKAGE-LICENSES.txt', notices),
  ]
  const python = tree(join(root, 'python'), (path) => pythonFiles.test(path))
  const built = tree(join(root, 'dist'), (path) => !/^(?:wheels|compile-cache)\//.test(path))
  return withRecord([
    ...python.filter(({ path }) => path.startsWith('medoid/')),
    ...within(daemon, [
      file('__init__.py', join(import.meta.dirname, 'launcher.py')),
      { ...file('node', join(node, 'bin/node')), isExecutable: true },
      ...['package.json', 'bin/medoid.js'].map((path) => file(path, join(root, path))),
      ...manual(),
      ...within('python', python),
      ...within('dist', built),
      ...packages.flatMap(({ path, folder }) => within(path, packageFiles(folder, platform))),
    ]),
    ...within(info, [...within('licenses', licenses), ...metadata(platform, licenses)]),
  ])
}

/** The pages, and the recipes and examples to which they link. */
export function manual(): Entry[] {
  const pages = ['README.md', 'CHANGELOG.md', 'SECURITY.md', 'LICENSE']
  // An example may have left data or models in its folder. Those in TypeScript need the npm package.
  const isExample = (path: string) => /(?:\/|\.(?:md|py|sh|toml|yaml))$/.test(path)
  return withoutDeadLinks([
    ...pages.map((path) => file(path, join(root, path))),
    ...['docs', 'deploy'].flatMap((path) => within(path, tree(join(root, path)))),
    ...within('examples', tree(join(root, 'examples'), isExample)),
  ])
}

function packageFiles(folder: string, { os, cpu }: Platform): Entry[] {
  const unused = [
    /^(?:node_modules|tests?)\//,
    // Builds for browsers.
    /^(?:dist\/(?:iife|umd)\/|build\/vega(?:-core)?\.js$)/,
    // ONNX Runtime for other platforms, its providers for cards, and its second copy for macOS.
    new RegExp(`^bin/napi-v6/(?!${os}/${cpu}/)\\w+/\\w+/`),
    /libonnxruntime(?:_providers_|\.\d+\.\d+\.\d+\.dylib$)/,
  ]
  return tree(folder, (path) => !unused.some((pattern) => pattern.test(path))).map(withoutSourceMap)
}

/** Those within the files of TensorFlow.js would take the wheel over 100 MB, the usual limit of a package index. */
function withoutSourceMap({ path, content }: Entry): Entry {
  const start = path.endsWith('.js') ? content.lastIndexOf('\n//# sourceMappingURL=data:') : -1
  const isLastLine = start >= 0 && !content.subarray(start + 1, -1).includes('\n')
  return { path, content: isLastLine ? content.subarray(0, start + 1) : content }
}

const metadata = ({ tag }: Platform, licenses: readonly Entry[]): Entry[] => [
  text('METADATA', [
    'Metadata-Version: 2.4',
    'Name: medoid',
    `Version: ${version}`,
    `Summary: ${description}`,
    'Requires-Python: >=3.8',
    'License: Apache-2.0. Node.js and the npm packages have their own licenses.',
    ...licenses.map(({ path }) => `License-File: ${path}`),
  ]),
  text('WHEEL', [
    'Wheel-Version: 1.0',
    'Generator: medoid',
    'Root-Is-Purelib: false',
    `Tag: py3-none-${tag}`,
  ]),
  text('entry_points.txt', ['[console_scripts]', `medoid = ${daemon}:main`]),
]

function withRecord(entries: readonly Entry[]): Entry[] {
  const rows = entries.map(({ path, content }) => {
    if (/[",\n]/.test(path)) throw new Error(`Remove ${path}: not all installers can read such a name.`)
    return `${path},sha256=${hash('sha256', content, 'base64url')},${content.length}`
  })
  return [...entries, text(`${info}/RECORD`, [...rows, `${info}/RECORD,,`])]
}

const file = (path: string, source: string): Entry => ({ path, content: readFileSync(source) })

const text = (path: string, lines: readonly string[]): Entry => ({
  path,
  content: Buffer.from(`${lines.join('\n')}\n`),
})

const within = (folder: string, entries: readonly Entry[]): Entry[] =>
  entries.map((entry) => ({ ...entry, path: `${folder}/${entry.path}` }))

/** Leaves out hidden files, which may be a state directory with its key. */
function tree(top: string, keeps = (_path: string) => true, folder = top): Entry[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const source = join(folder, entry.name)
    const path = relative(top, source)
    if (entry.name.startsWith('.')) return []
    if (entry.isDirectory()) return keeps(`${path}/`) ? tree(top, keeps, source) : []
    return keeps(path) && !typesAndMaps.test(path) ? file(path, source) : []
  })
}
