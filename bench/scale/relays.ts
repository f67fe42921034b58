/**
 * What dial-only sites and their relays upload. Real daemons run `medoid up` on loopback with the settings of
 * `medoid init`, and a script that costs almost nothing.
 *
 *     npx node bench/scale/relays.ts [--members 16] [--reachable 3] [--parameters 2e6] [--rounds 6] [--clone DIR]
 *
 * `--clone` measures another built clone.
 * Exits with 1 if a member is blamed, the models differ, or a dial-only site uploads over three updates a round.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { updateBytes } from '../../src/protocols/local-steps/updates/updates.ts'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { sha256, toHex } from '../../src/util/digest.ts'
import { Medoid, onLoopback, setFlags } from '../../test/harness/medoid-process.ts'
import type { Sample } from '../large/probe.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '16' },
    reachable: { type: 'string', default: '3' },
    parameters: { type: 'string', default: '2e6' },
    rounds: { type: 'string', default: '6' },
    clone: { type: 'string', default: pathOf('../..') },
  },
})
const [n, reachable] = [Number(values.members), Number(values.reachable)]
const [d, rounds] = [Number(values.parameters), Number(values.rounds)]
const maxUpdates = 3
const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const inside = (name: string) => join(directory, name)
const cli = resolve(values.clone, 'bin/medoid.js')

function startDaemon(member: number, origin: readonly string[]): Medoid {
  const trainer = `"${process.execPath}" "${inside('trainer.mjs')}" ${d} ${member}`
  const up = ['up', ...origin, '--data', `${member}`, '--report', `${member}.json`, '--trainer', trainer]
  return new Medoid([...up, ...(member < reachable ? onLoopback : ['--dial-only']), '--no-page'], {
    cli,
    cwd: directory,
    nodeOptions: ['--import', inside('probe.mjs')],
    env: { ...process.env, PROBE_FILE: inside(`${member}.samples`), PROBE_ROUNDS: `${rounds}` },
  })
}

async function runSwarm(): Promise<void> {
  // Node would load its TypeScript compiler into each process, which takes memory.
  for (const name of ['probe', 'trainer']) {
    const source = stripTypeScriptTypes(readFileSync(pathOf(`../large/${name}.ts`), 'utf8'))
    writeFileSync(
      inside(`${name}.mjs`),
      source.replace("'../../src/", `'${new URL('../../src/', import.meta.url)}`),
    )
  }
  const settings = setFlags([`n=${n}`, `training.steps=${rounds}`])
  await new Medoid(['init', 'swarm.yaml', '--data', '0', ...settings], {
    cli,
    cwd: directory,
  }).succeeds()
  const founder = startDaemon(0, ['--swarm', 'swarm.yaml'])
  founder.child.stderr.pipe(process.stderr)
  const joining = await founder.invitation()
  const daemons = [founder, ...Array.from({ length: n - 1 }, (_, i) => startDaemon(i + 1, joining))]
  await Promise.all(daemons.map((daemon) => daemon.succeeds()))
}

function figuresOf(member: number) {
  const lines = readFileSync(inside(`${member}.samples`), 'utf8')
    .trimEnd()
    .split('\n')
  const samples = lines.map((line): Sample => JSON.parse(line))
  const report: DaemonReport = JSON.parse(readFileSync(inside(`${member}.json`), 'utf8'))
  const inUpdates = (bytes: number) => Number((bytes / updateBytes(d, { bits: 4 })).toFixed(2))
  // The first round is left out, because its bytes include the first model.
  const ends = samples.filter(({ event }) => event === 'round').map(({ bytesOut }) => bytesOut)
  const uploads = ends.slice(1).map((bytes, i) => bytes - (ends[i] ?? 0))
  return {
    kind: member < reachable ? 'relay' : 'dial-only',
    'mean round': inUpdates(uploads.reduce((sum, bytes) => sum + bytes, 0) / uploads.length),
    'worst round': inUpdates(Math.max(...uploads)),
    'start and round 1': inUpdates(ends[0] ?? 0),
    closing: inUpdates((samples.at(-1)?.bytesOut ?? 0) - (ends.at(-1) ?? 0)),
    'peak MB': Math.round(Math.max(...samples.map(({ peakBytes }) => peakBytes)) / 1e6),
    'CPU s': Number(samples.at(-1)?.cpu.toFixed(1)),
    missed: report.members.reduce((sum, { missed }) => sum + missed, 0),
    faults: report.faults.length,
    model: toHex(sha256(readFileSync(inside(`${member}/model.safetensors`)).subarray(-4 * d))).slice(0, 8),
  }
}

process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
await runSwarm()
const rows = Array.from({ length: n }, (_, member) => figuresOf(member))
const worst = Math.max(...rows.slice(reachable).map((row) => row['mean round']))
console.log(`Uploads are multiples of an uncompressed update of ${updateBytes(d, { bits: 4 })} bytes.`)
console.table(rows)
console.log(`The worst dial-only site uploads ${worst} times its update in a round.`)
const isSound = new Set(rows.map(({ model }) => model)).size === 1 && rows.every(({ faults }) => faults === 0)
if (!isSound || !(worst <= maxUpdates)) process.exitCode = 1
