/**
 * `npm run test:upnp`: a peer behind a router with miniupnpd becomes reachable. It needs what namespaces.ts needs, and
 * `miniupnpd` for nftables in the PATH. No packet leaves the namespaces.
 */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { TestNetwork } from './namespaces.ts'
import { hostBehindNat, medoidOn, publicHost } from './sites.ts'

/** miniupnpd refuses all reserved addresses. These belong to the test's own hosts, which have no route out. */
const subnet = '11.0.0'

test('with --upnp, a founder behind a NAT can be reached', { timeout: 300_000 }, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-upnp-'))
  const network = await TestNetwork.create()
  t.after(async () => {
    await network.close()
    await rm(directory, { recursive: true })
  })
  const outside = await publicHost(network, `${subnet}.1/24`)
  const { host, router } = await hostBehindNat(network, 1, `${subnet}.2/24`)
  const without = await medoidOn(host, directory, ['doctor', '--upnp', '--backend', 'cpu']).succeeds()
  assert.match(without, /warning .*no router with UPnP/)

  await router.setTable(
    'inet filter',
    `chain miniupnpd {}
     chain prerouting_miniupnpd {}
     chain postrouting_miniupnpd {}
     chain prerouting { type nat hook prerouting priority -100; jump prerouting_miniupnpd; }`,
  )
  const settings = [
    'ext_ifname=eth0',
    'listening_ip=lan',
    'ipv6_disable=yes',
    'allow 0-65535 10.0.1.0/24 0-65535',
  ]
  await writeFile(join(directory, 'upnp.conf'), `${settings.join('\n')}\n`)
  const daemon = router.spawn('miniupnpd', ['-d', '-f', 'upnp.conf', '-P', 'upnp.pid'], { cwd: directory })
  let log = ''
  daemon.stderr.on('data', (text) => {
    log += text
  })
  const pause = () => setTimeout(100, undefined, { signal: t.signal })
  while (!log.includes('HTTP listening') && daemon.exitCode === null) await pause()

  await writeFile(join(directory, 'swarm.yaml'), '{ n: 6, f: 1 }')
  const founder = medoidOn(host, directory, ['up', '--swarm', 'swarm.yaml', '--upnp', '--admit-anyone'])
  const [, addresses = ''] = await founder.invitation()
  assert.ok(addresses.includes(`/${subnet}.2/`), `${founder.output}\n${log}`)
  const report = await medoidOn(outside, directory, [
    'doctor',
    '--join',
    addresses,
    '--backend',
    'cpu',
  ]).succeeds()
  assert.ok(report.includes(`from the member at /ip4/${subnet}.2/`), report)
})
