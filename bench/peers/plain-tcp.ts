/** What plain TCP carries on the emulated lines. */
import { once } from 'node:events'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { addressOf, type Line, Lines } from '../../test/scenarios/hosts/lines.ts'
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'

const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0)

/** Every site sends to all others at once. The rate is the mean payload that a site receives, after slow start. */
export async function measurePlainTcp(line: Line, sites: number, tcp: string, python: string) {
  const network = await TestNetwork.create()
  try {
    const lines = await Lines.create(network, sites, tcp)
    await lines.set(line)
    const seconds = Math.max(2, line.roundTripMs / 50)
    const children = lines.hosts.map((host, site) => {
      const others = [...lines.hosts.keys()].filter((other) => other !== site).map(addressOf)
      return host.spawn(python, [join(import.meta.dirname, 'plain_tcp.py'), `${seconds}`, ...others])
    })
    const signal = AbortSignal.timeout(60_000)
    const answers = () => Promise.all(children.map(({ stdout }) => once(stdout, 'data', { signal })))
    await answers()
    const [start, idleBefore] = [performance.now(), idleMs()]
    for (const { stdin } of children) stdin.write('\n')
    const results = (await answers()).map((answer) => `${answer}`.split(' '))
    const mean = (column: number) => results.reduce((sum, result) => sum + Number(result[column]), 0) / sites
    const busyCores = cpus().length - (idleMs() - idleBefore) / (performance.now() - start)
    return { mbit: mean(0), roundTripMs: mean(1), busyCores }
  } finally {
    await network.close()
  }
}
