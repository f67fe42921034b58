/** Builds the npm package of a release. To that of `npm pack` it adds licences and an SBOM, and it has no dead link. */
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { manual } from '../wheel/contents.ts'
import { locked } from '../wheel/packages.ts'
import type { Entry } from '../wheel/zip.ts'
import { bundledComponents, packageComponent } from './components.ts'
import { builtFiles, file, pythonFiles, text, tree, within } from './entries.ts'
import { licenseFile } from './licenses.ts'
import { sbomName, sbomOf } from './sbom.ts'
import { manifest, root } from './version.ts'

export const npmManual = (): Entry[] => manual(['js', 'mjs', 'ts'])

const exampleData = [
  'examples/fall-of-empires.onnx',
  'examples/trimmed-mean.onnx',
  'examples/hospitals/model.onnx',
  'examples/own-data/wages.csv',
  'examples/tutorial/compare.yaml',
]

/**
 * The dependencies are those that `npm ci` has installed for this platform.
 *
 * They are bundled, so an installation downloads only the demo's data set from the registry.
 */
export function npmContents(): Entry[] {
  const packages = Object.keys(locked).filter(
    (path) => locked[path]?.inBundle && existsSync(join(root, path)),
  )
  const components = packages.map((path) => packageComponent(join(root, path)))
  const asInClone = (entry: Entry): Entry => ({
    ...entry,
    isExecutable: (statSync(join(root, entry.path)).mode & 0o100) !== 0,
  })
  const copied = [
    ...['bin/medoid.js', 'python/pyproject.toml', 'python/setup.py', ...exampleData].map((path) =>
      file(path, join(root, path)),
    ),
    ...within('python', pythonFiles()),
    ...within('dist', builtFiles()),
    ...packages.flatMap((path) =>
      within(
        path,
        tree(join(root, path), (inner) => inner !== 'node_modules/'),
      ),
    ),
  ]
  // These entries are the list of files, and the scripts need a clone.
  const packed = { ...manifest, files: undefined, scripts: { start: 'node bin/medoid.js demo --quick' } }
  return [
    ...copied.map(asInClone),
    ...npmManual(),
    text('package.json', [JSON.stringify(packed, undefined, 2)]),
    text('PACKAGE-LICENSES.txt', [licenseFile(components)]),
    text(sbomName, [sbomOf([...components, ...bundledComponents()])]),
  ]
}

/** Writes `entries` to the empty `folder`, and packs them there. Returns the path of the archive. */
export function npmPack(entries: readonly Entry[], folder: string): string {
  for (const { path, content, isExecutable } of entries) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), content)
    // The archive must not depend on the umask.
    chmodSync(join(folder, path), isExecutable ? 0o755 : 0o644)
  }
  const name = execFileSync('npm', ['pack', '--loglevel=error'], { cwd: folder, encoding: 'utf8' })
  return join(folder, name.trim())
}
