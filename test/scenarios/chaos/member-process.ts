/**
 * One daemon under chaos. It prints what it signs and sees, as lines of JSON. Its input says which steps
 * its learner may finish: this wait stands for the computing time of a real model.
 */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { runDaemon } from '../../../src/daemon/daemon.ts'
import type { SwarmOrigin } from '../../../src/daemon/membership/find-swarm.ts'
import { askChange } from '../../../src/daemon/status/control-socket.ts'
import { formatTag } from '../../../src/messaging/tag.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import { Publisher } from '../../../src/peer/messages/publications.ts'
import type { DaemonStatus } from '../../../src/results/status/status.ts'
import { toHex } from '../../../src/util/digest.ts'
import { createLog } from '../../../src/util/log.ts'
import { type Counts, countRounds } from '../lost-training/counters.ts'
import { isLiar, liar, speedsOf, swarmOf, type Task, taskLearner } from './task.ts'

/** The argument of the process. */
export interface MemberOptions {
  readonly task: Task
  readonly position: number
  readonly data: string
  readonly ip: string
  /** Absent for the first start of the founder. */
  readonly origin?: Exclude<SwarmOrigin, { kind: 'found' }> | undefined
}

/** One line of the input. */
export type MemberOrder =
  | { readonly is: 'allow'; readonly step: number }
  | { readonly is: 'vote'; readonly change: { readonly out: string; readonly in: string } }

/** One line of the output. */
export type MemberEvent =
  | { readonly is: 'signed'; readonly tag: string; readonly digest: string }
  | { readonly is: 'status'; readonly status: DaemonStatus; readonly cpuSeconds: number }
  | { readonly is: 'trains'; readonly round: number; readonly counts: Counts }
  | { readonly is: 'loads'; readonly counts: Counts }
  | { readonly is: 'held'; readonly step: number }
  | { readonly is: 'failed'; readonly reason: string }

const { task, position, data, ip, origin }: MemberOptions = JSON.parse(process.argv[2] ?? '')
const print = (event: MemberEvent) => console.log(JSON.stringify(event))

// Members notice equivocation only within their window of steps. This record covers the whole run.
const { publish } = Publisher.prototype
Publisher.prototype.publish = async function (tag, payload) {
  const publication = await publish.call(this, tag, payload)
  // A request for a position gets the newest one, whatever its tag. Such private answers prove nothing (src/README.md).
  if (tag.kind === 'position' && publication.readers !== 'all') return publication
  const { rosterDigest, digest } = publication.envelope
  print({ is: 'signed', tag: `${toHex(rosterDigest).slice(0, 8)} ${formatTag(tag)}`, digest: toHex(digest) })
  return publication
}

let allowedStep = 0
let printStatus = () => {}
const input = createInterface({ input: process.stdin }).on('line', (line) => {
  const order: MemberOrder = JSON.parse(line)
  if (order.is === 'allow') allowedStep = order.step
  // The order is repeated until the change is decided.
  else askChange(data, order.change).catch((error) => console.error(`no vote: ${error}`))
})
setInterval(() => printStatus(), 2000).unref()

const learner = taskLearner(task, position)
const speeds = speedsOf(task)
let trainedRound = 0
try {
  await runDaemon({
    data,
    origin: origin ?? { kind: 'found', swarm: swarmOf(task) },
    listen: [`/ip4/${ip}/tcp/4001`],
    admitAnyone: true,
    rules: { threads: 1 },
    attack: isLiar(task, position) ? { kind: liar.attack, colluders: [] } : undefined,
    learner: wrapLearner(learner, {
      async gradient(options) {
        const round = options.round ?? options.step
        if (round !== trainedRound)
          print({ is: 'trains', round, counts: countRounds(await learner.parameters(), speeds) })
        trainedRound = round
        return learner.gradient(options)
      },
      async load(parameters) {
        print({ is: 'loads', counts: countRounds(parameters, speeds) })
        trainedRound = 0
        await learner.load(parameters)
      },
      async apply(direction, step) {
        if (step > allowedStep) print({ is: 'held', step })
        while (Math.min(step, task.steps) > allowedStep) await once(input, 'line')
        await learner.apply(direction, step)
      },
    }),
    log: createLog({
      level: 'debug',
      format: 'text',
      write(line) {
        console.error(line)
        if (!line.includes(' info ')) printStatus()
      },
    }),
    onRunning(status) {
      printStatus = () => {
        const { user, system } = process.cpuUsage()
        print({ is: 'status', status: status(), cpuSeconds: (user + system) / 1e6 })
      }
      printStatus()
    },
  })
} catch (error) {
  console.error(error)
  print({ is: 'failed', reason: String(error) })
  process.exitCode = 1
}
printStatus()
process.stdin.destroy()
