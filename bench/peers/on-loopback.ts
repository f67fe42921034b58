/** What a round costs all sites together, and their server if they have one, where no line holds them up. */
import { TestNetwork } from '../../test/scenarios/hosts/namespaces.ts'
import { type Task, withRun } from './measure.ts'
import type { Result, Sample } from './results.ts'

/** The first rounds also import, compile and allocate: medoid keeps the messages of eight rounds. */
const warmUpRounds = 8
/** Reading the memory takes time, so it has rounds of its own. */
const memoryRounds = 2
const memoryEveryMs = 50
/** Sites listen here for each other. Only the traffic of this address counts. */
const address = '127.0.0.2'
const counter = `counter sites {}
  chain output {
    type filter hook output priority 0
    ip daddr ${address} counter name sites accept
    ip saddr ${address} counter name sites accept
  }`

export async function measureOnLoopback(task: Task): Promise<Result> {
  const { name, sites, parameters } = task
  const network = await TestNetwork.create()
  await network.hub.setTable('ip traffic', counter)
  const trafficBytes = async () =>
    Number(/bytes (\d+)/.exec(await network.hub.run('nft list counter ip traffic sites'))?.[1])
  const hosts = Array.from({ length: sites + 1 }, () => network.hub)
  const rounds = warmUpRounds + memoryRounds + 2 * task.samples
  return withRun(task, { network, hosts, addresses: hosts.map(() => address), rounds }, async (run) => {
    for (let i = 0; i < warmUpRounds; i++) await run.advance()

    let peakBytes = 0
    const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, run.memoryBytes())), memoryEveryMs)
    try {
      for (let i = 0; i < memoryRounds; i++) await run.advance()
    } finally {
      clearInterval(sampler)
    }

    const samples: Sample[] = []
    while (samples.length < task.samples) {
      const bytesBefore = await trafficBytes()
      // medoid writes a checkpoint in every second round, so a sample is the mean of two.
      const [first, second] = [await run.advance(), await run.advance()]
      samples.push({
        seconds: (first.seconds + second.seconds) / 2,
        cpuSeconds: (first.cpuSeconds + second.cpuSeconds) / 2,
        bytes: ((await trafficBytes()) - bytesBefore) / 2 / sites,
      })
    }
    return { name, sites, parameters, samples, peakBytes, errors: run.errors() }
  })
}
