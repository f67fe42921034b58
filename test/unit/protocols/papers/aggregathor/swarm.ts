/** Simulates AggregaThor on equal data. Attackers use the built-in attacks and know every honest gradient. */

import { parseAgreementRule } from '../../../../../src/agreement/rule.ts'
import { parseAttack } from '../../../../../src/attack/parse-attack.ts'
import { runSimulatedSwarm, type SimulatedRun } from '../../../../../src/lab/runs/simulated-swarm.ts'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'

export const dimension = 20
export const noise = 0.1
/** Approximate length of the noise of one gradient, which determines how near a model can come to the optimum. */
export const oneNoise = noise * Math.sqrt(dimension)

export interface AttackedSwarm {
  readonly protocol?: string
  readonly rule: string
  /** Number of workers. @default 19, as in the paper */
  readonly n?: number
  readonly f: number
  readonly seed?: number
  readonly steps?: number
  /** Attacks by position. The server has position 0, the workers 1 to n. */
  readonly attacks?: ReadonlyMap<number, string>
  /** Workers whose links to the server lose the share `loss` of lossy messages. */
  readonly lossy?: readonly number[]
  readonly loss?: number
}

/** Positions `from` to `from + count - 1`. */
export const positions = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i)

/** Assigns the same attack to several positions. */
export const all = (attackers: readonly number[], attack: string) =>
  new Map(attackers.map((i) => [i, attack]))

export function runAttacked(swarm: AttackedSwarm): Promise<SimulatedRun> {
  const { protocol = 'aggregathor', rule, n = 19, f, seed = 1, steps = 20, attacks = new Map() } = swarm
  const { lossy = [], loss = 0.1 } = swarm
  return runSimulatedSwarm({
    ...{ seed, n, f, steps },
    protocol: parseProtocol(protocol),
    rule: parseAgreementRule(rule),
    modelRule: parseAgreementRule('trmean'),
    learner: (member) =>
      quadraticLearner({
        center: new Float32Array(dimension).fill(1),
        schedule: { kind: 'constant', rate: 0.3 },
        noise: { deviation: noise, seed, member },
      }),
    attacks: new Map([...attacks].map(([position, attack]) => [position, parseAttack(attack)])),
    deadlineMs: 200,
    latency: uniform(1, 20),
    link: (from, to) => ({ loss: to === 0 && lossy.includes(from) ? loss : 0 }),
    measure: 'nothing',
  })
}

/** Returns the distance of the server's model from the workers' common optimum. */
export async function errorOf(swarm: AttackedSwarm): Promise<number> {
  const { models } = await runAttacked(swarm)
  return Math.hypot(...(models.get(0) ?? [Number.NaN]).map((x) => x - 1))
}
