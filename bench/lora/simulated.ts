/**
 * The swarm of daemons.ts in the simulator, with the same model. Prints virtual time by part:
 *
 *     npm run bench:lora-sim -- [--mbit 20] [--members 4] [--model model.onnx]
 *
 * Each simulated member has a processor of its own, as fast as this machine. Rules take no virtual time.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { StepTimes } from '../../src/agreement/step-report.ts'
import { learnerOptions } from '../../src/daemon/learner/open-learner.ts'
import { readSwarmFile } from '../../src/daemon/swarm/swarm-file.ts'
import { emptySummary } from '../../src/data/shared-facts.ts'
import { runSimulatedSwarm } from '../../src/lab/run/simulated-swarm.ts'
import type { Learner } from '../../src/model/learner.ts'
import { startLearner } from '../../src/model/thread/worker-learner.ts'
import { constant } from '../../src/sim/links.ts'
import { dataset, localSteps, mbit, members, rounds, seconds, secondsByPart, writeTask } from './task.ts'

const directory = mkdtempSync(join(tmpdir(), 'medoid-bench-'))
const learners: Learner[] = []
const learnerAt = (position: number) => learners[position] as Learner

async function timeGradient(learner: Learner): Promise<number> {
  await learner.gradient({ step: 1 })
  const startedAt = performance.now()
  await learner.gradient({ step: 1 })
  return performance.now() - startedAt
}

try {
  writeTask(directory)
  const swarm = await readSwarmFile(join(directory, 'swarm.yaml'))
  const file = {
    path: join(directory, 'model.onnx'),
    source: dataset,
    samples: swarm.settings.data,
    facts: emptySummary,
  }
  const roster = Array.from({ length: members }, (_, i) => ({ peer: `${i}`, role: 'peer' }))
  const gradientMs: number[] = []
  for (const { peer: self } of roster) {
    const learner = await startLearner(learnerOptions({ swarm, members: roster, self, backend: 'cpu', file }))
    learners.push(learner)
    gradientMs.push(await timeGradient(learner))
  }
  const times: StepTimes[] = []
  const { work } = await runSimulatedSwarm({
    ...swarm.plan,
    ...{ seed: 1, steps: rounds, protocol: swarm.protocol, deadlineMs: 'auto', learner: learnerAt },
    latency: constant(25),
    // A link joins two members, and a member's links share its line.
    link: mbit === undefined ? {} : { bytesPerSecond: (mbit * 1e6) / 8 / (members - 1) },
    // A round has two computations: the local steps, and loading the new model.
    workMs: () => constant((localSteps * Math.min(...gradientMs)) / 2),
    onStep: (position, report) => void (position === 0 && times.push(report.times)),
  })
  const total = (part: keyof StepTimes) => times.reduce((sum, step) => sum + step[part], 0)
  console.log(`seconds of learning: ${secondsByPart(Object.entries({ compute: total('computeMs'), network: total('exchangeMs') }))}
seconds by round:    ${times.map(({ computeMs, exchangeMs }) => seconds(computeMs + exchangeMs)).join(', ')}
work of all members: ${JSON.stringify(work)}
loss:                ${(await learnerAt(0).evaluate()).loss}`)
} finally {
  await Promise.all(learners.map((learner) => learner.close()))
  rmSync(directory, { recursive: true })
}
