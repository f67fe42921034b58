/** `npm run release` builds the wheels and the npm package, each with an SBOM, and their checksums. It publishes nothing. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { Argument, program } from 'commander'
import { wheelContents, wheelName } from '../wheel/contents.ts'
import { platformName, platforms } from '../wheel/platforms.ts'
import { compressionLevel, type Entry, zip } from '../wheel/zip.ts'
import { npmContents, npmPack } from './npm-package.ts'
import { sbomName } from './sbom.ts'
import { manifest, outdatedFiles, root } from './version.ts'

/**
 * Building needs npm's registry, and PyPI for the notices of ONNX Runtime. Two fresh clones of one commit give the same
 * checksums, as tested on one Linux machine. The files are not signed.
 */
const targets = [...platforms.map(platformName), 'npm']
program
  .name('npm run release --')
  .addArgument(new Argument('[targets...]').choices(targets).default(targets, 'all'))
  .option('--out <folder>', 'a new or empty folder for the files', `release/${manifest.version}`)
  .parse()
const wanted: string[] = program.processedArgs[0]
const { out } = program.opts<{ out: string }>()

// Sites may already have the checksums of the files that are there.
if (existsSync(out) && readdirSync(out).length > 0)
  program.error(`${out} is not empty. Remove it, or name another folder with --out.`)
const outdated = [...outdatedFiles().keys()]
if (outdated.length > 0)
  program.error(`The version in ${outdated.join(', ')} is not ${manifest.version}. Run: npm run version`)

// A build can look current although a dependency has changed.
execFileSync(process.execPath, [join(root, 'scripts/build.js'), '--force'], { stdio: 'inherit' })

/** Nothing is written before everything is built, so a failure leaves no partial release. */
const files = new Map<string, Buffer>()

function add(name: string, archive: Buffer, entries: readonly Entry[]): void {
  files.set(name, archive)
  for (const { path, content } of entries)
    if (basename(path) === sbomName) files.set(`${name}.cdx.json`, content)
  console.log(`${name}  ${(archive.length / 1e6).toFixed(1)} MB`)
}

for (const platform of platforms.filter((one) => wanted.includes(platformName(one)))) {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'medoid-release-'))
  const entries = wheelContents(platform, scratch.path)
  add(wheelName(platform), zip(entries, compressionLevel), entries)
}
if (wanted.includes('npm')) {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'medoid-release-'))
  const entries = npmContents()
  const archive = npmPack(entries, scratch.path)
  add(basename(archive), readFileSync(archive), entries)
}

const checksums = Array.from(files, ([name, content]) => `${hash('sha256', content)}  ${name}\n`).join('')
mkdirSync(out, { recursive: true })
for (const [name, content] of files) writeFileSync(join(out, name), content)
writeFileSync(join(out, 'SHA256SUMS'), checksums)
console.log(`\n${checksums}\nThese files and SHA256SUMS are in ${out}. Nothing was published.`)
