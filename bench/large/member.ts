/** One member of large.ts. */

import { once } from 'node:events'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { averagingAgreement } from '../../src/agreement/averaging-agreement.ts'
import { parseAgreementRule } from '../../src/agreement/rule.ts'
import { StepTimer } from '../../src/agreement/step-timer.ts'
import { runDaemon } from '../../src/daemon/daemon.ts'
import { openAggregator } from '../../src/daemon/learner/open-aggregator.ts'
import { ScratchFiles } from '../../src/daemon/state/scratch-files.ts'
import { resolveSwarm } from '../../src/daemon/swarm/resolve-swarm.ts'
import { synchronousWait } from '../../src/mesh/exchange.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { keepConnected } from '../../src/peer/host/connections.ts'
import { describeLearn } from '../../src/protocols/learn-row.ts'
import { Cleanup } from '../../src/util/cleanup.ts'
import { sha256, toHex } from '../../src/util/digest.ts'
import { createLog } from '../../src/util/log.ts'
import { bytesOf } from '../../src/util/typed-array.ts'
import { rosterOf, startNode } from '../../test/peer/loopback.ts'

export interface Task {
  readonly n: number
  readonly d: number
  readonly steps: number
  readonly rule: string
  readonly stream: boolean
  readonly protocol?: string
  readonly position: number
  readonly data: string
}

const { n, d, steps, rule, stream, protocol, position, data }: Task = JSON.parse(process.argv[2] ?? '')
const f = Math.floor((n - 1) / 3)
/** All vectors must count, so that runs can be compared. */
const deadlineMs = 3_600_000
process.once('disconnect', () => process.exit(1))

const own = new Float32Array(d)
for (let k = 0; k < d; k++) own[k] = 1 + Math.imul(k + 1, Math.imul(position + 1, 0x9e3779b1)) / 2 ** 31

/** Waits for all members, and returns the text of each. */
async function meet(text = ''): Promise<string[]> {
  process.send?.(text)
  return (await once(process, 'message'))[0]
}

/** Fixed keys give the vectors the same order in every run. */
async function keyOf(member: number) {
  const key = await generateKeyPairFromSeed('Ed25519', sha256(`${member}`))
  return { key, peer: peerIdFromPrivateKey(key).toString() }
}

async function exchangeOnce() {
  const roster = rosterOf(await Promise.all(Array.from({ length: n }, (_, i) => keyOf(i))))
  const { combine, memory } = openAggregator({ threads: 1 }, new Cleanup())
  const failure = new AbortController()
  const scratch = stream ? new ScratchFiles(data, (error) => failure.abort(error)) : undefined
  const { host, mesh } = await startNode(await keyOf(position), roster, {
    describe: describeLearn(d),
    hostLimits: { handshakeTimeoutMs: 60_000 },
    f,
    memory,
    scratch,
  })
  const addresses = await meet(host.addresses()[0])
  for (const address of addresses.slice(0, position)) await host.node.dial(multiaddr(address))
  await meet()
  keepConnected(
    host,
    Object.fromEntries(roster.members.map(({ peer }, i) => [peer, addresses.slice(i, i + 1)])),
  )
  const onLost = () => console.error(`member ${position} has lost a connection`)
  host.node.addEventListener('peer:disconnect', onLost)
  const timer = new StepTimer(mesh.clock)
  const { after, missing } = await averagingAgreement(mesh, own, {
    ...{ step: 1, phase: 'gradient', rounds: 1, rule: parseAgreementRule(rule), f, combine, timer },
    wait: synchronousWait({ deadlineMs, missLimit: 2 }, { f, canAdapt: false }),
    signal: failure.signal,
  })
  await meet()
  host.node.removeEventListener('peer:disconnect', onLost)
  return { ...timer.take(), ...mesh.traffic(), result: after, missed: missing.length }
}

async function runWholeDaemon(protocol: string) {
  const swarm = resolveSwarm({
    ...{ n, f, model: d, agreement: { protocol, rule }, training: { steps, momentum: 0 } },
    synchrony: { late: 0, deadlineMs },
  })
  const learner = quadraticLearner({ center: own, schedule: { kind: 'constant', rate: 0.5 } })
  const { times, members, bytesOut } = await runDaemon({
    ...{ data, learner, stream, listen: ['/ip4/127.0.0.1/tcp/0'], rules: { threads: 1 } },
    origin: position === 0 ? { kind: 'found', swarm } : { kind: 'join', address: (await meet())[0] ?? '' },
    onRunning: (status) => position === 0 && void meet(status().addresses[0]),
    log: createLog({ level: 'warn', format: 'text', write: console.error }),
  })
  const missed = members.reduce((sum, member) => sum + member.missed, 0)
  return {
    exchangeMs: times.network + times.waiting,
    ruleMs: times.rule,
    bytesOut,
    missed,
    result: await learner.parameters(),
  }
}

const { exchangeMs, ruleMs, bytesOut, result, missed } = await (protocol
  ? runWholeDaemon(protocol)
  : exchangeOnce())
const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage()
const seconds = (ms: number) => Math.round(ms / 100) / 10
process.send?.({
  'peak MB': Math.round((maxRSS * 1024) / 1e6),
  'exchange s': seconds(exchangeMs),
  'rule s': seconds(ruleMs),
  'CPU s': seconds((userCPUTime + systemCPUTime) / 1000),
  'sent MB': Math.round(bytesOut / 1e6),
  missed,
  result: toHex(sha256(bytesOf(result))).slice(0, 12),
})
