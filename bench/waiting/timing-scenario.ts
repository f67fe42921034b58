/**
 * The task `fashion` of bench/robustness under the attack `timing`. The task `slow-site` is a small copy.
 *
 *     FASHION=FOLDER npx node src/cli.ts simulate bench/waiting/timing-scenario.ts
 */
import { defineScenario, initScenario } from '../../src/lab.ts'
import { unequalSpeeds } from '../robustness/tasks.ts'

export const scenario = defineScenario({
  name: 'timing',
  ...initScenario(['task.data=own', 'n=7', 'f=2']),
  ...unequalSpeeds,
  task: { data: process.env.FASHION ?? '/usr/share/datasets/fashion-mnist', split: 'dirichlet', alpha: 0.1 },
  // In round 3, the link between the slow site and another honest one breaks for a second.
  network: { partitions: [{ fromMs: 900_000, untilMs: 901_000, sides: [[4], [0]] }] },
  attack: 'timing:claim=huge',
  seed: [11, 12, 13],
  evaluation: { everySteps: 0, members: 1 },
  backend: 'cpu',
})
