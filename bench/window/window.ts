/**
 * Exchanges random payloads between members on emulated lines, and prints one row for each round.
 *
 *     node bench/window/window.ts --mbit 500 --ms 200 --megabytes 200 --senders 1 --plain
 *
 * --mbit 500,500,2     the rate in each round; the last one stays. The same for --megabytes
 * --checkouts .,../old the members take turns to run these checkouts
 * --first-mbit RATE    another rate for the first member
 * --spread MS          the time from the first member's `publish` to the last one's
 * --sysctl NAME=VALUE  a setting of each member's kernel
 * --by direct          addresses each member alone, as attackers do. `file` sends as a founder sends the first model
 * --plain              measures plain TCP first
 *
 * Fails if a connection is lost. Needs what test/hosts/lines.ts needs.
 */
import assert from 'node:assert/strict'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { addressOf, Lines } from '../../test/hosts/lines.ts'
import { TestNetwork } from '../../test/hosts/namespaces.ts'
import { measurePlainTcp } from '../peers/plain-tcp.ts'
import type { Report, Round } from './member.ts'

const text = (value: string) => ({ type: 'string', default: value }) as const
const { values } = parseArgs({
  options: {
    members: text('2'),
    senders: { type: 'string' },
    mbit: text('500'),
    ms: text('200'),
    megabytes: text('100'),
    rounds: text('3'),
    spread: text('0'),
    checkouts: text('.'),
    'first-mbit': { type: 'string' },
    by: text('gossip'),
    tcp: text('cubic'),
    sysctl: { type: 'string', multiple: true, default: [] },
    plain: { type: 'boolean' },
  },
})
const count = Number(values.members)
const senders = Number(values.senders ?? count)
const checkouts = values.checkouts.split(',')
const inRound = (list: string, step: number) => Number(list.split(',').slice(0, step).at(-1))
const lineIn = (step: number) => ({ mbit: inRound(values.mbit, step), roundTripMs: Number(values.ms) })
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0)

/** The bytes that all members have counted from the start of the round until `time`. */
const counted = (reports: readonly Report[], counter: 'bytesIn' | 'bytesOut', time: number) =>
  sum(
    reports.map(({ samples }) => {
      const first = samples[0]?.[counter] ?? 0
      return (samples.findLast(({ at }) => at <= time)?.[counter] ?? first) - first
    }),
  )

function describeRound(reports: readonly Report[], bytes: number, start: number, end: number): string {
  const times = Array.from({ length: (end - start) / 10 }, (_, i) => start + 10 * i)
  const arrivalOf = (amount: number) => times.find((at) => counted(reports, 'bytesIn', at) >= amount) ?? end
  const pulls = senders * (count - 1)
  const onTheirWay = times.map((at) => counted(reports, 'bytesOut', at) - counted(reports, 'bytesIn', at))
  const firstByteAt = arrivalOf(8_000 * pulls)
  return [
    `${((end - start) / 1000).toFixed(2)} s`,
    `first bytes after ${firstByteAt - start} ms`,
    `then ${((8e-3 * bytes * (count - 1)) / Math.max(10, end - firstByteAt)).toFixed(1)} Mbit/s`,
    `at most ${(Math.max(...onTheirWay) / pulls / 1e6).toFixed(2)} MB on their way`,
    `received / payload ${(counted(reports, 'bytesIn', Date.now()) / bytes / pulls).toFixed(3)}`,
    `${sum(reports.map(({ lostConnections }) => lostConnections))} closed sockets`,
  ].join(', ')
}

if (values.plain) {
  const { mbit } = await measurePlainTcp(lineIn(1), count, values.tcp, process.env.PYTHON ?? 'python3')
  console.log(`plain TCP: ${mbit.toFixed(1)} Mbit/s`)
}
const network = await TestNetwork.create()
try {
  const lines = await Lines.create(network, count, values.tcp)
  await lines.set(lineIn(1))
  for (const host of lines.hosts) for (const setting of values.sysctl) await host.run(`sysctl '${setting}'`)
  const members = lines.hosts.map((host, i) => {
    const checkout = resolve(checkouts[i % checkouts.length] ?? '.')
    const child = host.spawn(process.execPath, [
      join(import.meta.dirname, 'member.ts'),
      checkout,
      addressOf(i),
    ])
    child.stderr.pipe(process.stderr)
    return { input: child.stdin, output: createInterface({ input: child.stdout })[Symbol.asyncIterator]() }
  })
  const askAll = <Answer>(question?: (member: number) => unknown) =>
    Promise.all(
      members.map(async ({ input, output }, i): Promise<Answer> => {
        if (question) input.write(`${JSON.stringify(question(i))}\n`)
        return JSON.parse((await output.next()).value ?? assert.fail(`Member ${i} has ended.`))
      }),
    )
  const keys = await askAll()
  const addresses = await askAll<string>(() => keys)
  await askAll((i) => addresses.slice(0, i))
  await setTimeout(1_000)
  for (let step = 1; step <= Number(values.rounds); step++) {
    await lines.set(lineIn(step), { 0: Number(values['first-mbit'] ?? lineIn(step).mbit) })
    const bytes = 1e6 * inRound(values.megabytes, step)
    const start = Date.now() + 1_000
    const ends = await askAll<number>(
      (i): Round => ({
        step,
        bytes: i < senders ? bytes : 0,
        publishAt: start + (Number(values.spread) * i) / (count - 1),
        by: values.by,
        expected: senders,
      }),
    )
    const reports = await askAll<Report>(() => 'report')
    console.log(`round ${step}: ${describeRound(reports, bytes, start, Math.max(...ends))}`)
    if (reports.some(({ lostConnections }) => lostConnections > 0)) process.exitCode = 1
  }
} finally {
  await network.close()
}
