/** `npm run wheel [-- PLATFORM|all] [--out FOLDER]` builds wheels with the Python package, the daemon and Node.js. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, renameSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Argument, program } from 'commander'
import { isBuildCurrent } from '../source-digest.js'
import { wheelContents, wheelName } from './contents.ts'
import { platformName, platforms } from './platforms.ts'
import { compressionLevel, zip } from './zip.ts'

const names = [...platforms.map(platformName), 'all']

program
  .name('npm run wheel --')
  .addArgument(new Argument('[platform]').choices(names).default(`${process.platform}-${process.arch}`))
  .option('--out <folder>', 'where the wheels go', 'dist/wheels')
  .option('--no-compression', 'build faster, at three times the size')
  .parse()
const [wanted] = program.processedArgs
const { out, compression } = program.opts<{ out: string; compression: boolean }>()
const chosen = platforms.filter((platform) => wanted === 'all' || wanted === platformName(platform))
if (chosen.length === 0) program.error(`There is no wheel for ${wanted}. Name one of: ${names.join(', ')}.`)

if (!isBuildCurrent()) execFileSync('npm', ['run', 'build'], { stdio: 'inherit' })
mkdirSync(out, { recursive: true })
for (const platform of chosen) {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'medoid-wheel-'))
  const entries = wheelContents(platform, scratch.path, (message) => console.error(`warning: ${message}`))
  const wheel = zip(entries, compression ? compressionLevel : 0)
  const path = join(out, wheelName(platform))
  writeFileSync(`${path}.partial`, wheel)
  renameSync(`${path}.partial`, path)
  console.log(`${path}  ${(wheel.length / 1e6).toFixed(1)} MB`)
}
