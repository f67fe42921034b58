/**
 * Floods a swarm on this machine, as a stranger and as a member: `npm run bench:flood -- [SECONDS] [PATTERN]`.
 * Each flood whose name matches the pattern runs for the given seconds. The pattern `UDP` selects a swarm with datagrams.
 * Three daemons train the demo's model with LEARN. The fourth member is the attacker, so every step needs the victim.
 * Exits with 1 if the step rate falls to half, if the victim's memory grows by more than the bound of docs/reference/LIMITS.md, or
 * if an honest member is blamed.
 */
import { setMaxListeners } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { askStatus } from '../../src/daemon/status/control-socket.ts'
import { createHost } from '../../src/peer/host/host.ts'
import { type Identity, newIdentity } from '../../src/peer/identity.ts'
import { fetchDocument, join as joinSwarm } from '../../src/peer/membership/admission-client.ts'
import { rosterDigest } from '../../src/peer/membership/roster.ts'
import { abortable } from '../../src/util/signal.ts'
import { HostilePeer } from '../../test/harness/hostile-peer.ts'
import { killAll, Medoid, setFlags } from '../../test/harness/medoid-process.ts'
import { DatagramPeer } from '../../test/unit/peer/datagram-peer.ts'
import {
  type Flood,
  memberDatagramFloods,
  memberFloods,
  strangerDatagramFloods,
  strangerFloods,
} from './floods.ts'

const seconds = Number(process.argv[2] ?? 60)
if (!(seconds >= 1))
  throw new RangeError(`Give the seconds of each flood, at least 1, not "${process.argv[2]}".`)
const isUdp = process.argv[3] === 'UDP'
const tables = isUdp
  ? { stranger: strangerDatagramFloods, member: memberDatagramFloods }
  : { stranger: strangerFloods, member: memberFloods }
const floods = Object.entries(tables).flatMap(([who, table]) =>
  Object.entries(table).map(([name, flood]) => ({
    name: `${who}: ${name}`,
    flood,
    isMember: who === 'member',
  })),
)
const chosen = floods.filter(({ name }) => new RegExp(process.argv[3] ?? '').test(name))
if (chosen.length === 0)
  throw new RangeError(
    `No flood matches "${process.argv[3]}". Choose from:\n${floods.map(({ name }) => name).join('\n')}`,
  )
const maxGrowthMiB = 256
const cwd = await mkdtemp(join(tmpdir(), 'medoid-flood-'))
const daemons: Medoid[] = []
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
const status = () => askStatus(join(cwd, 'victim'))

function start(data: string, ...origin: readonly string[]): void {
  const flags = [
    '--data',
    data,
    '--listen',
    // A UDP socket has the port of TCP only if that is given.
    `/ip4/127.0.0.1/tcp/${isUdp && data === 'victim' ? 14_001 : 0}`,
    '--backend',
    'wasm',
    '--no-page',
    '--log-level',
    'error',
  ]
  daemons.push(new Medoid(['up', ...origin, ...flags], { cwd, onLog: console.error }))
}

async function reach(step: number) {
  while (daemons.every(({ hasEnded }) => !hasEnded)) {
    const now = await status().catch(() => undefined)
    if (now !== undefined && now.step >= step) return now
    await setTimeout(200)
  }
  throw new Error('a daemon has ended')
}

/** Starts the honest daemons, and returns the victim's address. */
async function startDaemons(...own: readonly string[]): Promise<string> {
  const settings = [...own, 'training.steps=1000000', 'limits.readyTimeoutMs=1000']
  await new Medoid(['init', 'swarm.yaml', '--data', 'victim', ...setFlags(settings)], { cwd }).succeeds()
  start('victim', '--swarm', 'swarm.yaml', '--outside-proof')
  const [address = ''] = (await reach(0)).addresses
  for (const data of ['second', 'third', ...(isUdp ? ['fourth'] : [])])
    start(data, '--join', address, '--outside-proof')
  return address
}

/** The victim is the server of four workers, whose gradients travel as datagrams. The attacker is one of them. */
const lossySwarm = [
  'n=4',
  'agreement.protocol=aggregathor:lossy=yes',
  'agreement.rule=median',
  'synchrony.deadlineMs=500',
]

/** Under the policy `quorum` nobody waits for the attacker, so only the cost of the flood is measured. */
const learnSwarm = ['agreement.protocol=learn', 'synchrony.policy=quorum']

async function startSwarm({ key }: Identity) {
  const address = await startDaemons(...(isUdp ? lossySwarm : learnSwarm))
  const host = await createHost({ key, listen: [] })
  const signal = AbortSignal.timeout(300_000)
  const document = await fetchDocument(host.node, { address, signal })
  const roles = isUdp
    ? { servers: ['server'], trainer: 'worker', trainers: 4, named: new Map() }
    : { servers: [], trainer: 'peer', trainers: 4, named: new Map() }
  const { signed } = await joinSwarm(host.node, { address, document, roles, signal })
  await host.close()
  return { address, digest: rosterDigest(signed.roster) }
}

/** Repeats `work` for `ms`. Returns the victim's step rate, its largest resident memory, and the cores that `work` used. */
async function measure(ms: number, work: (signal: AbortSignal) => Promise<unknown>) {
  const [first, since, usage] = [await status(), performance.now(), process.cpuUsage()]
  const signal = AbortSignal.timeout(Math.round(ms))
  setMaxListeners(0, signal)
  const repeat = async () => {
    // The victim hangs up on many floods.
    while (!signal.aborted) await abortable(work(signal), signal).catch(() => setTimeout(1))
  }
  const repeating = repeat()
  let [last, mebibytes] = [first, 0]
  while (!signal.aborted) {
    last = await setTimeout(250)
      .then(status)
      .catch(() => last)
    mebibytes = Math.max(mebibytes, last.rssBytes / 2 ** 20)
  }
  const rate = (1_000 * (last.step - first.step)) / (performance.now() - since)
  await repeating
  const { user, system } = process.cpuUsage(usage)
  return { rate, mebibytes, cores: (user + system) / 1_000 / ms }
}

try {
  const member = await newIdentity()
  const { address, digest } = await startSwarm(member)
  await reach(50)
  const run = async (flood: Flood, identity: Identity | undefined, signal: AbortSignal) => {
    let peer: HostilePeer | undefined
    const connect = async () => {
      const { key } = identity ?? (await newIdentity())
      peer = await HostilePeer.connect({ key, rosterDigest: digest, victim: [address] })
      return peer
    }
    let udpPeer: DatagramPeer | undefined
    const connectUdp = async () => {
      udpPeer = await DatagramPeer.connect(member, { addresses: () => [address] })
      return udpPeer
    }
    await flood({ address, connect, connectUdp, status, signal }).finally(() =>
      Promise.all([peer?.vanish(), udpPeer?.close()]),
    )
  }
  const rest = () => measure(Math.max(3_000, 200 * seconds), () => setTimeout(100))
  const first = await rest()
  console.log(`The victim has ${first.mebibytes.toFixed(0)} MiB.\n`)
  console.log("| flood | steps/s before, during, after | share | growth of memory | attacker's cores |")
  console.log('| --- | --- | ---: | ---: | ---: |')
  let before = first
  for (const { name, flood, isMember } of chosen) {
    const { rate, mebibytes, cores } = await measure(1_000 * seconds, (signal) =>
      run(flood, isMember ? member : undefined, signal),
    )
    const after = await rest()
    const ratio = rate / ((before.rate + after.rate) / 2)
    const growth = mebibytes - first.mebibytes
    const rates = [before.rate, rate, after.rate].map((one) => one.toFixed(1)).join(', ')
    console.log(
      `| ${name} | ${rates} | ${(100 * ratio).toFixed(0)} % | ${growth.toFixed(0)} MiB | ${cores.toFixed(2)} |`,
    )
    if (!(ratio > 0.5 && growth <= maxGrowthMiB)) process.exitCode = 1
    before = after
  }
  const { faults, members } = await status()
  const blamed = faults.filter(({ peer }) => peer !== member.peer && members.some((one) => one.peer === peer))
  console.log(`Faults of honest members: ${blamed.map(({ code }) => code).join(', ') || 'none'}`)
  if (blamed.length > 0) process.exitCode = 1
} finally {
  await killAll(daemons)
  await rm(cwd, { recursive: true, force: true })
}
process.exit()
