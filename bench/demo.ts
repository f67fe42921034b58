/**
 * The time of `npm start`, beside that of another built clone. Linux only.
 *
 *     npx node bench/demo.ts [--runs 3] [OTHER_CLONE]
 *
 * The clones take turns. Each runs the command of its `npm start` in a temporary directory.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { RehearsalReport } from '../src/commands/rehearsal/report.ts'
import { alignColumns } from '../src/util/format.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: 'string', default: '3' } },
})
const [other] = positionals

/** Returns the processor time of all descendants of this process that have ended. */
function childSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? []
  return (Number(fields[13]) + Number(fields[14])) / 100
}

function measure(clone: string) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'medoid-bench-'))
  const [startedAt, before] = [performance.now(), childSeconds()]
  execFileSync(process.execPath, [resolve(clone, 'bin/medoid.js'), 'demo', '--report', 'report.json'], {
    cwd: folder.path,
  })
  const [seconds, cpuSeconds] = [(performance.now() - startedAt) / 1000, childSeconds() - before]
  const { swarm, peers }: RehearsalReport = JSON.parse(readFileSync(join(folder.path, 'report.json'), 'utf8'))
  const accuracy = Math.min(...peers.flatMap(({ accuracy }) => accuracy ?? []))
  const cells = [`${swarm.steps}`, seconds.toFixed(1), cpuSeconds.toFixed(1), accuracy.toFixed(4)]
  return { seconds, cpuSeconds, cells }
}

const rows = [['clone', 'steps', 'elapsed, s', 'CPU, s', 'lowest accuracy', 'elapsed / other', 'CPU / other']]
for (let run = 0; run < Number(values.runs); run++) {
  const theirs = other === undefined ? undefined : measure(other)
  const own = measure(join(import.meta.dirname, '..'))
  const ratios = theirs ? [own.seconds / theirs.seconds, own.cpuSeconds / theirs.cpuSeconds] : []
  if (theirs) rows.push(['other', ...theirs.cells])
  rows.push(['this', ...own.cells, ...ratios.map((ratio) => ratio.toFixed(2))])
}
console.log(alignColumns(rows).join('\n'))
