/** Faults of a host's device `eth0`. They may overlap. Each function returns the function that ends its fault. */
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import type { Host } from './namespaces.ts'

/** Ends a fault. */
export type Repair = () => Promise<unknown>

let faults = 0

/** Applies a rule of nftables to the packets that reach `host`. */
export async function filterPackets(host: Host, rule: string): Promise<Repair> {
  const table = `inet fault${faults++}`
  await host.setTable(table, `chain input { type filter hook input priority 0; iifname eth0 ${rule}; }`)
  return () => host.run(`nft delete table ${table}`)
}

/** Delays the IPv4 packets that reach `host`. Needs python3 and access to /dev/net/tun. */
export async function delayPackets(host: Host, ms: number): Promise<Repair> {
  const tap = `fault${faults++}`
  const line = host.spawn('python3', [fileURLToPath(new URL('delay-line.py', import.meta.url)), tap, `${ms}`])
  const failure = await Promise.race([once(line.stdout, 'data').then(() => {}), text(line.stderr)])
  if (failure !== undefined) throw new Error(`Cannot delay packets: ${failure}`)
  // The host must accept from the tap what was addressed to eth0.
  const [{ address }] = JSON.parse(await host.run('ip -json link show dev eth0'))
  await host.run(`
    for device in all ${tap}; do echo 0 > /proc/sys/net/ipv4/conf/$device/rp_filter; done
    ip link set dev ${tap} address ${address} up`)
  const chain = `chain input { type filter hook ingress device eth0 priority 0; meta protocol ip fwd to ${tap}; }`
  await host.setTable(`netdev ${tap}`, chain)
  return async () => {
    await host.run(`nft delete table netdev ${tap}`)
    line.kill('SIGKILL')
  }
}
