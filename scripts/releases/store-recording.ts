/** Copies what a release has written into the repository. */
import { cpSync, existsSync, globSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { recordedIn } from '../../test/releases/releases.ts'

/** Returns the environment in which a release keeps its ledgers, and with them its keys, in the folder `ledgers`. */
export function recordingEnvironment(ledgers = join(recordedIn, 'ledgers')): NodeJS.ProcessEnv {
  return { ...process.env, MEDOID_LEDGERS: ledgers, ORT_DISABLE_TELEMETRY: '1' }
}

/** An ignore file would keep the stored keys out of this repository. */
const isWorthStoring = (path: string): boolean =>
  !/(?:\.gitignore|\.in-use|\.lock|\.log|page\.json|facts\.yaml|finished\.yaml)$/.test(path)

/** Throws if a state directory's key lies elsewhere, because that directory would not open. */
export function storeRecording(to: string): void {
  for (const link of globSync(join(recordedIn, '**/medoid-key.txt'))) {
    const key = readFileSync(link, 'utf8').trim()
    if (!key.startsWith(recordedIn + sep) || !existsSync(key))
      throw new Error(`${link} names a key outside the recording. Start medoid with recordingEnvironment().`)
  }
  cpSync(recordedIn, to, { recursive: true, filter: isWorthStoring })
}
