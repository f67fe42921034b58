/**
 * Holds a build to the recorded behaviour of every release.
 *
 *     npm run test:replay -- [--release NAME] [--clone BUILT_CLONE] [WORD ...]
 *
 * NAME is a version or its commit. With words, it runs the probes whose name contains one of them.
 */
import { realpathSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { releasesWithWaysBack, unexcused } from './behaviour/exceptions.ts'
import { differences, type Facts } from './behaviour/facts.ts'
import { probesOf, readRecording } from './behaviour/recordings.ts'
import { type Probe, Site } from './behaviour/site.ts'
import { folderOf, releases, versionOf } from './releases.ts'

const { values, positionals: words } = parseArgs({
  options: { release: { type: 'string', multiple: true }, clone: { type: 'string' } },
  allowPositionals: true,
})
const clone = resolve(values.clone ?? join(import.meta.dirname, '../..'))
const observed = new Map<string, Promise<Facts>>()

/** Releases whose programs do the same share one run. */
function observe(name: string, probe: Probe, release: string): Promise<Facts> {
  const wayBack = releasesWithWaysBack.includes(release) ? probe.wayBack : undefined
  const input = probe.startsFrom && realpathSync(folderOf(release, probe.startsFrom))
  const key = [name, wayBack, input].join()
  const facts = observed.get(key) ?? Site.observe(probe, { clone, release, wayBack, isRecording: false })
  observed.set(key, facts)
  return facts
}

let [passed, failed] = [0, 0]
const chosen = values.release?.map((name) => releases.find((release) => versionOf(release) === name) ?? name)
for (const release of chosen ?? releases) {
  const recording = readRecording(release)
  for (const [name, probe] of probesOf(release, words)) {
    if (!(name in recording))
      throw new Error(`${versionOf(release)} has no recording of ${name}: see scripts/README.md`)
    const startedAt = performance.now()
    const problems = await observe(name, probe, release).then(
      (facts) => unexcused(release, name, differences(recording[name], facts, name)),
      (error: Error) => [error.message],
    )
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(0)
    console.log(
      `${problems.length === 0 ? 'ok    ' : 'FAILED'}  ${versionOf(release)} ${name} (${seconds} s)`,
    )
    for (const problem of problems) console.log(`  ${problem}`)
    if (problems.length === 0) passed++
    else failed++
  }
}
if (passed + failed === 0) throw new Error(`no probe matches ${words.join(' ')}`)
console.log(`${passed} recordings hold, ${failed} are broken`)
process.exitCode = failed === 0 ? 0 : 1
