/**
 * The processor time of one step of a daemon, by part, under the robust rule and under plain averaging. Linux only.
 *
 *     npx node bench/step.ts [the src/cli.ts of another version]
 *
 * Runs the demo with `--cpu-prof`. Its attackers flip labels, so they send the same messages as honest peers. The
 * difference between a long and a short run leaves out the start and the end.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RehearsalReport } from '../src/lab/rehearsal/report.ts'
import { alignColumns } from '../src/util/format.ts'

const cli = process.argv[2] ?? join(import.meta.dirname, '../src/cli.ts')
const fewSteps = 10
const manySteps = 50

/** A sample belongs to the first part that matches its innermost function. If none does, the caller decides. */
const parts = Object.entries({
  'garbage collection': /^\(garbage collector\)/,
  'training and measuring': /onnxruntime|tensorflow|src\/(model|data)\//,
  rule: /src\/gar\//,
  'protocol, quantisation': /src\/(protocols|agreement)\//,
  'ciphers, signatures, hashes': /node:internal\/crypto|libp2p-noise|@noble/,
  'socket writes': /^write(v|Buffer) /,
  'peer store': /peer-store/,
  'libp2p and its events': /libp2p|node:internal\/event_target/,
  mesh: /src\/(peer|gossip|messaging)\//,
  'status, record, log': /src\/(daemon|cli|results)\//,
})
const names = [...parts.map(([name]) => name), 'other']

/** Returns the processor time of all child processes that have ended. */
function childrenMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? []
  return 10 * (Number(fields[13]) + Number(fields[14]))
}

/** Returns the part of each sample in which the thread was busy. */
function busyParts({ nodes, samples = [] }: Profiler.Profile): string[] {
  const partOf = new Map<number, string>()
  // A profile lists every node before its children.
  for (const { id, callFrame, children = [] } of nodes) {
    const place = `${callFrame.functionName} ${callFrame.url}`
    const part = parts.find(([, pattern]) => pattern.test(place))?.[0] ?? partOf.get(id) ?? 'other'
    for (const node of [id, ...children]) partOf.set(node, part)
    if (callFrame.functionName === '(idle)') partOf.delete(id)
  }
  return samples.flatMap((id) => partOf.get(id) ?? [])
}

function runDemo(steps: number, options: readonly string[]) {
  console.error(`${steps} steps ${options.join(' ')}`)
  const folder = mkdtempSync(join(tmpdir(), 'medoid-step-'))
  const read = (name: string) => JSON.parse(readFileSync(join(folder, name), 'utf8'))
  const before = childrenMs()
  execFileSync(
    process.execPath,
    [cli, 'demo', '--attack', 'label-flip', '--steps', `${steps}`, '--report', 'report.json', ...options],
    { cwd: folder, env: { ...process.env, NODE_OPTIONS: '--cpu-prof --cpu-prof-interval=4000' } },
  )
  const { peers }: RehearsalReport = read('report.json')
  const samples = readdirSync(folder)
    .filter((name) => name.endsWith('.cpuprofile'))
    .flatMap((name) => busyParts(read(name)))
  rmSync(folder, { recursive: true })
  const wallMs = peers.reduce((sum, { stepMs }) => sum + Number(stepMs), 0) / peers.length
  return { cpuMs: (childrenMs() - before) / peers.length, wallMs, samples }
}

/** Returns the milliseconds of one step at one peer: for each of `names`, in all, and on the clock. */
function measure(options: readonly string[]): number[] {
  const short = runDemo(fewSteps, options)
  const long = runDemo(manySteps, options)
  const cpuMs = (long.cpuMs - short.cpuMs) / (manySteps - fewSteps)
  const share = (run: typeof long, name: string) =>
    run.samples.filter((part) => part === name).length / run.samples.length
  const partMs = (name: string) =>
    (long.cpuMs * share(long, name) - short.cpuMs * share(short, name)) / (manySteps - fewSteps)
  return [...names.map(partMs), cpuMs, long.wallMs]
}

const robust = measure([])
const plain = measure(['--rule', 'average', '--model-rule', 'average'])
const rows = [...names, 'processor time', 'time on the clock'].map((name, i) => {
  const [a, b] = [Number(robust[i]), Number(plain[i])]
  return [name, a.toFixed(0), b.toFixed(0), i < names.length ? '' : (a / b).toFixed(2)]
})
console.log(alignColumns([['ms of a step', 'robust', 'plain', 'ratio'], ...rows]).join('\n'))
