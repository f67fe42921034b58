// Plain JavaScript, because it also runs before a clone has its own Node.js.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export function download({ name, version, integrity }, scratch) {
  const folder = mkdtempSync(join(scratch, 'package-'))
  // npm inherits the flags of the command that runs this script, such as --dry-run and --json.
  const flags = ['--prefer-offline', '--no-dry-run', '--loglevel=error', '--pack-destination', folder]
  execFileSync('npm', ['pack', `${name}@${version}`, ...flags], { stdio: ['ignore', 'ignore', 'inherit'] })
  const archive = join(folder, readdirSync(folder)[0])
  const found = `sha512-${createHash('sha512').update(readFileSync(archive)).digest('base64')}`
  if (found !== integrity)
    throw new Error(
      `${name} ${version} has the digest ${found} instead of ${integrity}. Check your registry.`,
    )
  execFileSync('tar', ['-xzf', archive, '-C', folder])
  return join(folder, 'package')
}
