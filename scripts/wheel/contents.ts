/**
 * Lists the files of a wheel. `medoid` is the Python package, and `medoid_daemon` has the layout of the npm package.
 * That includes a second copy of the Python package, which the daemon lends to scripts in other environments.
 *
 * A wheel has up to 100 MB, and unpacks to about 300 MB. `bench/install/run` measures an installation.
 */
import { hash } from 'node:crypto'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { trackerPackages } from '../../src/lab/tracking/trackers.ts'
import { download } from '../download-package.js'
import { bundledComponents, nodeComponent, packageComponent } from '../packaging/components.ts'
import { builtFiles, file, pythonFiles, text, tree, within } from '../packaging/entries.ts'
import { licenseFile } from '../packaging/licenses.ts'
import { sbomName, sbomOf } from '../packaging/sbom.ts'
import { manifest, root } from '../packaging/version.ts'
import { withoutDeadLinks } from './manual.ts'
import { packagesFor } from './packages.ts'
import type { Platform } from './platforms.ts'
import type { Entry } from './zip.ts'

const { version, description } = manifest
const daemon = 'medoid_daemon'
const info = `medoid-${version}.dist-info`

export const wheelName = ({ tag }: Platform): string => `medoid-${version}-py3-none-${tag}.whl`

const typesAndMaps = /\.(?:[cm]?ts|map)$/

/**
 * @param scratch a folder for downloads
 * @param warn if given, notices that cannot be downloaded are a warning and no error
 */
export function wheelContents(
  platform: Platform,
  scratch: string,
  warn?: (message: string) => void,
): Entry[] {
  const node = download(platform.node, scratch)
  const isThisMachine = platform.os === process.platform && platform.cpu === process.arch
  const packages = Array.from(packagesFor(platform), ([path, one]) => ({
    path,
    folder: one.os && !isThisMachine ? download(one, scratch) : join(root, path),
  }))
  const runtime = nodeComponent(node)
  const components = packages.map(({ folder }) => packageComponent(folder, warn))
  const sbom = text(`sboms/${sbomName}`, [sbomOf([runtime, ...components, ...bundledComponents()])])
  const licenses = [
    file('LICENSE', join(root, 'LICENSE')),
    text('NODE-LICENSE.txt', [licenseFile([runtime])]),
    file('BUNDLED-LICENSES.txt', join(root, 'dist/BUNDLED-LICENSES.txt')),
    text('PACKAGE-LICENSES.txt', [licenseFile(components)]),
  ]
  const python = pythonFiles()
  const built = builtFiles().filter(({ path }) => !typesAndMaps.test(path))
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
    ...within(info, [...within('licenses', licenses), sbom, ...metadata(platform, licenses)]),
  ])
}

/** The pages that stand beside their code. They keep their paths, because messages name them. */
const specifications = [
  'src/**/*.md',
  'bench/**/README.md',
  'python/README.md',
  'test/fixtures/vectors/**/README.md',
]

/** The pages, and the recipes and examples to which they link. Examples in TypeScript need the npm package. */
export function manual(moreExtensions: readonly string[] = []): Entry[] {
  const pages = [
    'README.md',
    'CHANGELOG.md',
    'SECURITY.md',
    'LICENSE',
    ...globSync(specifications, { cwd: root }).sort(),
  ]
  // An example may have left data or models in its folder.
  const extensions = ['md', 'py', 'sh', 'toml', 'yaml', ...moreExtensions]
  const isExample = (path: string) => path.endsWith('/') || extensions.some((one) => path.endsWith(`.${one}`))
  return withoutDeadLinks([
    ...pages.map((path) => file(path, join(root, path))),
    ...['docs', 'deploy'].flatMap((path) => within(path, tree(join(root, path)))),
    ...within('examples', tree(join(root, 'examples'), isExample)),
  ])
}

function packageFiles(folder: string, { os, cpu }: Platform): Entry[] {
  const unused = [
    typesAndMaps,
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
    ...Object.entries(trackerPackages).flatMap(([extra, packages]) => [
      `Provides-Extra: ${extra}`,
      ...packages.map((name) => `Requires-Dist: ${name}; extra == "${extra}"`),
    ]),
    'Description-Content-Type: text/markdown',
    '',
    `${description}.`,
    '',
    'This wheel has the command `medoid`, the Python package for training scripts, and Node.js.',
    `Start with \`medoid demo\`. The manual is in the installed folder \`${daemon}/docs\`.`,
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
