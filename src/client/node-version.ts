/** Compares the script's Node.js with the field `engines` of package.json. A script may run on another one than medoid. */
import { warn } from './output.ts'

const [leastMajor, leastMinor] = [22, 18]

/** This is no refusal, because scripts of earlier releases run on Node.js 20. */
export function warnOfOldNode(version = process.versions.node): void {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if (major > leastMajor || (major === leastMajor && minor >= leastMinor)) return
  warn(
    `medoid/client needs Node.js ${leastMajor}.${leastMinor} or later, and this script runs on ${version}, where it may fail. Install a newer one from https://nodejs.org.`,
  )
}
