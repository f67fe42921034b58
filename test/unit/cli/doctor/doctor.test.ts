import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  checkMemory,
  describeEngines,
  describeReach,
  type ReportFinding,
} from '../../../../src/cli/doctor/checks.ts'
import { parseLine } from '../../../../src/cli/doctor/declare.ts'
import { type CheckResult, doctor } from '../../../../src/cli/doctor/doctor.ts'
import { checkLine } from '../../../../src/cli/doctor/line.ts'
import { judgeWaiting } from '../../../../src/cli/doctor/trainer.ts'
import { baseCost, predictCost } from '../../../../src/daemon/cost/predict-cost.ts'
import { requireDisk, requireMemory } from '../../../../src/daemon/start/machine.ts'
import { reachOf } from '../../../../src/peer/network/address-scope.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { exitCodes } from '../../../../src/util/terminal/exit-codes.ts'

/** Returns what a check says, as `verdict: text`. */
function said(check: (say: ReportFinding) => void): string[] {
  const lines: string[] = []
  check((verdict, text) => lines.push(`${verdict}: ${text}`))
  return lines
}

test('an error of one check does not stop the others, and makes the exit code 1', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-doctor-test-'))
  try {
    const swarm = join(directory, 'swarm.yaml')
    const settings = {
      n: 4,
      f: 2,
      model: 'table',
      task: { data: 'own' },
      data: { kind: 'table', target: 'y' },
    }
    await writeFile(swarm, JSON.stringify(settings))
    const lines: string[] = []
    const code = await doctor(
      {
        ...{ swarm, data: join(directory, 'new', 'peer'), listen: ['/ip4/127.0.0.1/tcp/0'], announce: [] },
        ...{ backend: 'cpu', outsideProof: false, json: true },
      },
      { print: (line) => lines.push(line), signal: new AbortController().signal },
    )
    assert.equal(code, exitCodes.failed)
    const report = JSON.parse(lines.join('\n')) as { ready: boolean; checks: CheckResult[] }
    assert.equal(report.ready, false)
    assert.deepEqual(
      report.checks.filter(({ verdict }) => verdict === 'error').map(({ check, code }) => [check, code]),
      [
        ['proof', 'AGREEMENT_IMPOSSIBLE'],
        ['data', 'DAEMON_NO_DATASET'],
      ],
    )
    assert.ok(report.checks.some(({ check, verdict }) => check === 'engine' && verdict === 'ok'))
  } finally {
    await rm(directory, { recursive: true })
  }
})

test('a damaged file is named, and stays in place', async () => {
  await using folder = await makeTemporaryDirectory('medoid-doctor-test-')
  const checkpoint = join(folder.path, 'checkpoint.safetensors')
  await writeFile(join(folder.path, 'swarm.json'), '{}')
  await writeFile(checkpoint, '')
  const lines: string[] = []
  await doctor(
    {
      data: folder.path,
      listen: ['/ip4/127.0.0.1/tcp/0'],
      announce: [],
      backend: 'cpu',
      outsideProof: false,
      json: false,
    },
    { print: (line) => lines.push(line), signal: new AbortController().signal },
  )
  assert.match(lines.join('\n'), /^warning +disk .*checkpoint.safetensors is damaged/m)
  assert.ok(existsSync(checkpoint))
})

test('a model that cannot fit into memory or onto the disk is refused', () => {
  const machine = { memory: 1e9, freeMemory: 1e3, freeDisk: 1e9 }
  const costOf = (model: number) => predictCost(resolveSwarm({ defaults: 'plain', model }))
  requireMemory(machine, costOf(6e7).memory)
  requireDisk(machine, costOf(6e7).disk, 'state')
  assert.throws(() => requireMemory(machine, costOf(7e7).memory), { code: 'DAEMON_TOO_LITTLE_MEMORY' })
  assert.throws(() => requireDisk(machine, costOf(7e7).disk, 'state'), { code: 'DAEMON_TOO_LITTLE_DISK' })
  const verdicts: string[] = []
  for (const freeMemory of [1e3, undefined])
    checkMemory({ ...machine, freeMemory }, baseCost.memory, (verdict) => verdicts.push(verdict))
  assert.deepEqual(verdicts, ['warning', 'ok'])
})

test('the range of an address follows from its network', () => {
  const address = { netmask: '', mac: '', internal: false, cidr: null } as const
  const interfaces = { wg0: [{ ...address, family: 'IPv4' as const, address: '10.8.0.2' }] }
  const rangesOf = (texts: readonly string[]) =>
    reachOf(texts, interfaces).map(({ range, interface: name }) => (name ? `${range} by ${name}` : range))
  assert.deepEqual(
    rangesOf([
      '/ip4/127.0.0.1/tcp/1/p2p/12D3KooWQ2DZBCf9esPm8wqVmHcuCzkmpwGiUPmBp8mRnGfNw2bQ',
      '/ip4/10.8.0.2/tcp/1',
      '/ip4/172.32.0.1/tcp/1',
      '/ip6/fd00::1/tcp/1',
      '/dns4/example.org/tcp/1',
    ]),
    ['this machine', 'private network by wg0', 'internet', 'private network', 'internet'],
  )
  assert.match(
    said((say) => describeReach(reachOf(['/ip4/10.8.0.2/tcp/1'], interfaces), say))[0] ?? '',
    /^warning: only from its own network or VPN, at .* \(wg0\)/,
  )
})

test('a graphics card that cannot be used is a warning, and one that is only slower is not', () => {
  const cpu = { engine: 'onnxruntime on cpu', milliseconds: 2 }
  const cuda = { engine: 'onnxruntime on cuda', card: 'NVIDIA H200' }
  const verdicts = (more: object) =>
    said((say) => describeEngines('mlp', [cpu, { ...cuda, ...more }], true, say)).map(
      (line) => line.split(':')[0],
    )
  assert.deepEqual(verdicts({ reason: 'cuDNN 9 is not installed' }), ['ok', 'warning'])
  assert.deepEqual(verdicts({ milliseconds: 3, reason: 'onnxruntime on cpu is faster' }), ['ok'])
})

test('a line has a rate in bits and a round trip', () => {
  assert.deepEqual(parseLine('1.1 Gbit/s, 0ms'), { mbitPerSecond: 1100, roundTripMs: 0 })
  assert.deepEqual(parseLine('50Mbps,30ms'), parseLine('50Mbit,30ms'))
  for (const text of [
    '',
    '50',
    '50MBps,30ms',
    '50Mbit',
    '50MB,30ms',
    '0Mbit,30ms',
    '1.2.3Mbit,3ms',
    '5Mbit,.ms',
  ])
    assert.throws(() => parseLine(text), /such as 50Mbit,30ms/)
})

test("a round's time on a line follows from model, members and protocol", () => {
  const predict = (protocol: string, more: object = {}, line = '50Mbit,30ms') => {
    const swarm = resolveSwarm({
      defaults: 'plain',
      n: 4,
      f: 1,
      model: 1e7,
      agreement: { protocol },
      ...more,
    })
    return said((say) => checkLine(swarm, line ? parseLine(line) : undefined, say)).join('\n')
  }
  // Three packed updates of about 3 MB take 1.6 s with headers. Three models of 40 MB take 20 s.
  assert.match(
    predict('local-steps'),
    /^ok: .* 1.6 s at .*\nok: .*initial model .* 20 s .*\nok: .*closing.* 20 s .*$/,
  )
  assert.match(predict('local-steps:bits=8', { n: 8 }), /about 12 s/)
  assert.match(predict('local-steps', { model: 10 }), /^ok: .* about 0.06 s .*$/)
  assert.match(predict('ps-average'), /about 54 s .* 320 MB through a server/)
  const hurried = { synchrony: { deadlineMs: 1000 } }
  assert.match(predict('local-steps', hurried), /warning: .* 1.6 s .* deadline is 1 s.*synchrony.deadlineMs/)
  assert.doesNotMatch(predict('local-steps', hurried, ''), /warning/)
  assert.doesNotMatch(predict('local-steps', {}, '2Mbit,30ms'), /warning/)
  assert.match(predict('allreduce', {}, '2Mbit,30ms'), /warning: .* deadline is 10 s/)
  const file = { model: 'a.onnx', modelFile: { sha256: '0'.repeat(64), bytes: 4e7, parameters: 1e7 } }
  assert.match(
    predict('local-steps', file, '2Mbit,30ms'),
    /warning: the initial model can take 8 min .* 4 min/,
  )
})

test('a round that outlasts the patience of the swarm is a warning', () => {
  const verdict = (ms: number, synchrony: object, f = 1) =>
    judgeWaiting(resolveSwarm({ defaults: 'plain', f, synchrony }), ms)[0]
  const fixed = { deadlineMs: 60_000 }
  assert.deepEqual(
    [
      verdict(59_000, fixed),
      verdict(61_000, fixed),
      verdict(61_000, fixed, 0),
      verdict(1, { policy: 'quorum' }),
    ],
    ['ok', 'warning', 'ok', 'warning'],
  )
  const judge = (size: number, f: number) =>
    judgeWaiting(
      resolveSwarm({
        defaults: 'plain',
        f,
        agreement: { protocol: 'local-steps' },
        synchrony: { deadlineMs: 'auto' },
      }),
      66_000,
      size,
    ).join(': ')
  assert.match(judge(500, 1), /^ok: .* at least 17 s for 500 samples, and at least 0.5 s for a round$/)
  // Even with f = 0, a round of local steps goes on without a late member.
  for (const f of [0, 1]) assert.match(judge(0, f), /^warning: .*Pass samples.* members patience 2min$/)
})
