/**
 * `npm run test:networks`: eight daemons behind NATs and firewalls train to the end. Prints how each pair was connected.
 * It needs what namespaces.ts needs. No packet leaves the namespaces.
 */
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { askStatus } from '../../../src/daemon/status/control-socket.ts'
import type { DaemonReport, DaemonStatus } from '../../../src/results/status/status.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { type Medoid, setFlags } from '../../harness/medoid-process.ts'
import { TestNetwork } from './namespaces.ts'
import { hostBehindNat, medoidOn, publicHost } from './sites.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-networks-'))
const network = await TestNetwork.create()
after(async () => {
  await network.close()
  await rm(directory, { recursive: true })
})

// All addresses are reserved for documentation. libp2p takes those of RFC 9637 (3fff::/20) for public.
const hosts = {
  founder: await publicHost(network, '192.0.2.1/24', '3fff::1/64'),
  server: await publicHost(network, '192.0.2.2/24', '3fff::2/64'),
  laptop: await publicHost(network, '192.0.2.3/24'),
  'home-a': (await hostBehindNat(network, 4, '192.0.2.4/24')).host,
  'home-b': (await hostBehindNat(network, 5, '192.0.2.5/24')).host,
  office: (await hostBehindNat(network, 6, '192.0.2.6/24', { hasRandomPorts: true })).host,
  hospital: (await hostBehindNat(network, 7, '192.0.2.7/24', { onlyPort: 443 })).host,
  ipv6: await publicHost(network, '3fff::8/64'),
}
type Name = keyof typeof hosts
const names = Object.keys(hosts) as Name[]
const pairs = names.flatMap((a) => names.filter((b) => b !== a).map((b) => [a, b] as const))

/** The best route that the networks of two members allow. */
function expectedRoute(...pair: readonly Name[]): string {
  const has = (...some: readonly Name[]) => some.some((name) => pair.includes(name))
  if (has('founder', 'server')) return has('hospital') ? 'WebSocket' : 'direct'
  if (has('hospital', 'ipv6')) return 'relayed'
  if (has('laptop')) return 'direct'
  return has('office') ? 'relayed' : 'punched'
}

const daemons = new Map<Name, Medoid>()
const statuses = new Map<Name, DaemonStatus>()
const medoid = (name: Name, ...args: readonly string[]) => medoidOn(hosts[name], directory, args)
const linkOf = (a: Name, b: Name) =>
  statuses.get(a)?.members.find(({ peer, connected }) => connected && peer === statuses.get(b)?.peer)

function routeOf(a: Name, b: Name): string {
  const { route = '', transport } = linkOf(a, b) ?? {}
  return route === 'direct' && transport === 'websocket' ? 'WebSocket' : route
}

function routeTable(): string {
  const cell = (a: Name, b: Name) => {
    const relay = [...statuses].find(([, { peer }]) => peer === linkOf(a, b)?.relay)
    return relay === undefined ? routeOf(a, b) : `via ${relay[0]}`
  }
  const rows = [
    ['', ...names],
    names.map(() => '---').concat('---'),
    ...names.map((a) => [a, ...names.map((b) => cell(a, b))]),
  ]
  return rows.map((row) => `| ${row.map((text) => text.padEnd(11)).join(' | ')} |`).join('\n')
}

/** The members' targets are 1 to 8. */
function trainerOf(name: Name): string[] {
  const script = join(import.meta.dirname, 'held-trainer.ts')
  return [
    '--trainer',
    [process.execPath, script, `${names.indexOf(name) + 1}`, directory].map(quoteWord).join(' '),
  ]
}

function up(name: Name, ...args: readonly string[]): void {
  const common = [
    '--data',
    name,
    '--report',
    `${name}.json`,
    '--threads',
    '1',
    '--no-page',
    '--no-baseline',
    ...trainerOf(name),
  ]
  daemons.set(name, medoid(name, 'up', ...common, ...args))
}

/** After this time a wait fails, and prints routes and logs. */
const hangMs = 600_000

async function until(what: string, holds: () => boolean): Promise<void> {
  const since = performance.now()
  while (!holds()) {
    if (
      performance.now() - since > hangMs ||
      daemons.values().some(({ hasEnded, child }) => hasEnded && child.exitCode !== 0)
    ) {
      const logs = [...daemons].map(([name, { errors }]) => `${name}:\n${errors.slice(-1_500)}`)
      assert.fail([`never: ${what}`, routeTable(), ...logs].join('\n'))
    }
    await setTimeout(500)
    for (const name of daemons.keys()) {
      const status = await askStatus(join(directory, name)).catch(() => undefined)
      if (status !== undefined) statuses.set(name, status)
    }
  }
  console.log(`${what} after ${((performance.now() - since) / 1000).toFixed(1)} s`)
}

async function untilSettledAt(step: number): Promise<void> {
  await until(`all are at step ${step}`, () => names.every((name) => statuses.get(name)?.step === step))
  await until('each pair has its best route', () =>
    pairs.every(([a, b]) => {
      // A punch also succeeds if only one of the two is behind a NAT.
      const route = [a, b].includes('laptop') ? routeOf(a, b).replace('punched', 'direct') : routeOf(a, b)
      return route === expectedRoute(a, b) && linkOf(a, b)?.roundTripMs !== undefined
    }),
  )
}

test('eight daemons train through NATs, a firewall, IPv6 and a change of address', async () => {
  // A held script must not miss its round.
  const settings = [
    'n=8',
    'training.steps=6',
    'synchrony.deadlineMs=120000',
    `limits.readyTimeoutMs=${hangMs}`,
  ]
  await medoid(
    'founder',
    'init',
    'swarm.yaml',
    '--script',
    '--data',
    'founder',
    ...setFlags(settings),
  ).succeeds()
  for (const file of ['hold-2', 'hold-5']) await writeFile(join(directory, file), '')
  const [ip4, ip6, tls] = ['/ip4/0.0.0.0/tcp/4001', '/ip6/::/tcp/4001', '/ip4/0.0.0.0/tcp/443/tls/ws']
  const everywhere = [ip4, ip6, tls].flatMap((address) => ['--listen', address])
  up('founder', '--swarm', 'swarm.yaml', '--admit-anyone', '--mdns', ...everywhere)
  await until('the founder runs', () => statuses.has('founder'))
  const printed = await medoid('founder', 'status', '--data', 'founder').succeeds()
  const invited = ['--join', /^invitation (\S+)$/m.exec(printed)?.[1] ?? assert.fail(printed)]

  const doctor = (name: Name) =>
    medoid(name, 'doctor', ...invited, '--listen', ip4, ...trainerOf(name)).succeeds()
  const [open, closed] = await Promise.all([doctor('laptop'), doctor('home-a')])
  assert.match(open, /reached this machine at \/ip4\/192.0.2.3\/tcp\/4001/)
  assert.match(closed, /not at \/ip4\/192.0.2.4\/tcp\/4001/)

  up('server', ...invited, ...everywhere)
  up('laptop', '--mdns', '--swarm-id', `${statuses.get('founder')?.swarm.id}`)
  for (const name of ['home-a', 'home-b', 'office'] as const) up(name, ...invited)
  up('hospital', ...invited, '--dial-only')
  up('ipv6', ...invited, '--listen', ip6)
  await untilSettledAt(1)

  await hosts.laptop.run(`ip address del 192.0.2.3/24 dev eth0
    ip address add 192.0.2.33/24 dev eth0
    ip route replace default dev eth0`)
  await rm(join(directory, 'hold-2'))
  await until('all know the new address of the laptop', () =>
    names.every((name) => name === 'laptop' || `${linkOf(name, 'laptop')?.addresses}`.includes('192.0.2.33')),
  )
  await untilSettledAt(4)
  console.log(routeTable())
  const status = await medoid('hospital', 'status', '--data', 'hospital').succeeds()
  assert.equal(
    status.match(/relayed by \S+ over WebSocket, round trip [\d.]+ ms, \d+ % of probes lost/g)?.length,
    5,
    status,
  )

  await rm(join(directory, 'hold-5'))
  await until('all have ended', () => daemons.values().every(({ child }) => child.exitCode === 0))
  for (const name of names) {
    const report: DaemonReport = JSON.parse(await readFile(join(directory, `${name}.json`), 'utf8'))
    const position = report.evaluation?.loss ?? 0
    console.log(`${name}: position ${position.toFixed(3)}, sent ${(report.bytesOut / 1e6).toFixed(0)} MB`)
    assert.deepEqual([report.step, report.faults], [6, []], name)
    assert.ok(Math.abs(position - 4.5) < 1, `${name} must end near the mean of all targets`)
    assert.ok(
      report.members.every(({ lastHeardStep }) => lastHeardStep === 6),
      `${name} must hear everybody`,
    )
  }
})
