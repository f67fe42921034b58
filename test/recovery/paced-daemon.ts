/** A real daemon with a tiny model and slow gradients. It sends its status to the parent process, and ends with it. */
import { setTimeout } from 'node:timers/promises'
import { runDaemon } from '../../src/daemon/daemon.ts'
import { wrapLearner } from '../../src/model/learner.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { createLog } from '../../src/util/log.ts'
import { initSwarm } from '../harness/init-swarm.ts'
import { classifier } from './classifier.ts'

/** The argument of the process. */
export interface PacedOptions {
  readonly data: string
  readonly gradientMs: number
  /** The settings of a founder, or the address for a joiner. Absent for a member that returns. */
  readonly origin?: SwarmInput | string
}

const { data, gradientMs, origin }: PacedOptions = JSON.parse(process.argv[2] ?? '')
const learner = classifier(process.pid)
let sendStatus = () => {}
process.on('disconnect', () => process.exit())
await runDaemon({
  ...{ data, listen: ['/ip4/127.0.0.1/tcp/0'], rules: { threads: 1 } },
  origin:
    typeof origin === 'string'
      ? { kind: 'join', address: origin }
      : origin === undefined
        ? { kind: 'resume' }
        : { kind: 'found', swarm: initSwarm(origin) },
  learner: wrapLearner(learner, {
    gradient(options) {
      sendStatus()
      return setTimeout(gradientMs).then(() => learner.gradient(options))
    },
  }),
  log: createLog({ level: 'info', format: 'text', write: console.error }),
  onRunning(status) {
    sendStatus = () => process.send?.(status())
    sendStatus()
  },
})
process.exit()
