/**
 * Time by part, memory and traffic of daemons on this machine that train the adapters of a large model (task.ts):
 *
 *     npm run bench:lora -- [--mbit 20] [--members 4] [--model model.onnx]
 *
 * With `--mbit`, each daemon has a network namespace with a line of this speed. That needs util-linux and iproute2.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { askStatus } from '../../src/daemon/status/control-socket.ts'
import type { DaemonReport } from '../../src/daemon/status/status.ts'
import { type Host, TestNetwork } from '../../test/hosts/namespaces.ts'
import { cli, dataset, mbit, members, seconds, secondsByPart, writeTask } from './task.ts'

const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const network = mbit === undefined ? undefined : await TestNetwork.create()

/** The peak memory of a process in MiB. */
function memoryOf(pid: number): number {
  try {
    const line = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))
    return Math.round(Number(line?.[1] ?? 0) / 1024)
  } catch {
    return 0
  }
}

/** The trial processes are children of the daemon's threads. */
function childrenOf(pid: number): number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
    )
  } catch {
    return []
  }
}

async function addHost(number: number): Promise<{ host: Pick<Host, 'spawn'>; ip: string }> {
  if (network === undefined) return { host: { spawn }, ip: '127.0.0.1' }
  const host = await network.addHost()
  const ip = `192.0.2.${number}`
  await network.connect(host, { bridge: 'lan', addresses: [`${ip}/24`], mbit })
  return { host, ip }
}

async function startPeer(number: number, origin: readonly string[]) {
  const name = `peer-${number}`
  const data = join(directory, name)
  const { host, ip } = await addHost(number)
  const child = host.spawn(
    process.execPath,
    [
      ...[
        cli,
        'up',
        ...origin,
        '--data',
        data,
        '--report',
        `${data}.json`,
        '--no-page',
        '--dataset',
        dataset,
      ],
      ...['--listen', `/ip4/${ip}/tcp/0`, '--backend', 'cpu', '--threads', '1', '--log-level', 'warn'],
    ],
    { cwd: directory },
  )
  createInterface({ input: child.stderr }).on('line', (line) => console.error(`${name}: ${line}`))
  const pid = child.pid ?? 0
  const seen = { phaseMs: new Map<string, number>(), peak: 0, trial: 0, sentBefore: 0 }
  let phase = 'starting'
  let sampledAt = performance.now()
  const sampler = setInterval(async () => {
    seen.phaseMs.set(phase, (seen.phaseMs.get(phase) ?? 0) + performance.now() - sampledAt)
    sampledAt = performance.now()
    seen.peak = Math.max(seen.peak, memoryOf(pid))
    seen.trial = Math.max(seen.trial, ...childrenOf(pid).map(memoryOf))
    const status = await askStatus(data).catch(() => undefined)
    if (status === undefined) return
    phase = status.doing === 'receiving the model' ? status.doing : status.phase
    if (!seen.phaseMs.has('learning')) seen.sentBefore = status.bytesOut
  }, 1000)
  const ended = once(child, 'exit').finally(() => clearInterval(sampler))
  return { name, child, seen, ended }
}

try {
  writeTask(directory)
  const founder = await startPeer(1, ['--swarm', 'swarm.yaml'])
  let joining: string[] = []
  for await (const line of createInterface({ input: founder.child.stdout })) {
    joining = /medoid up (--join \S+)/.exec(line)?.[1]?.split(' ') ?? []
    if (joining.length > 0) break
  }
  const peers = [founder]
  while (peers.length < members) peers.push(await startPeer(peers.length + 1, joining))
  for (const { child } of peers) child.stdout.resume()
  for (const { name, seen, ended } of peers) {
    await ended
    const report: DaemonReport = JSON.parse(readFileSync(join(directory, `${name}.json`), 'utf8'))
    const [before, after] = [seen.sentBefore, report.bytesOut - seen.sentBefore].map((bytes) =>
      (bytes / 1e6).toFixed(1),
    )
    console.log(`${name}
  seconds by phase:    ${secondsByPart(seen.phaseMs)}
  seconds of learning: ${secondsByPart(Object.entries(report.times))}
  rounds 2 and later:  ${report.stepMs.slice(1).map(seconds).join(', ')}
  MB sent:             ${before} before learning, ${after} afterwards
  peak memory, MiB:    ${seen.peak}, trial process ${seen.trial}
  vectors missed:      ${report.members.reduce((sum, { missed }) => sum + missed, 0)}
  loss:                ${report.evaluation?.loss}`)
  }
} finally {
  await network?.close()
  rmSync(directory, { recursive: true })
}
