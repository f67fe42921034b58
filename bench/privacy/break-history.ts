/**
 * Attacks the rule `history` where its memory could be fooled, with and without the clamp. The task is MNIST.
 *
 *     npx node bench/privacy/break-history.ts [--records N] [--epsilon E] [--rule RULE]... [--seed N]...
 *       [--case NAME]... [--keep FILE]
 */
import { parseArgs } from 'node:util'
import { perRecipientForgingMesh } from '../../src/attack/forging.ts'
import { ownAttack } from '../../src/attack/own-attack.ts'
import type { Attack } from '../../src/attack/parse-attack.ts'
import { inNoise } from '../../src/attack/targeted-attacks.ts'
import { meanVector, type PerRecipientAttack, type VectorAttack } from '../../src/attack/vector-attack.ts'
import { parseRule, type RememberingRule } from '../../src/gar/pipeline.ts'
import { accuracyOf } from './digits.ts'
import { Cells, printRow, type Run } from './runs.ts'

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '2000' },
    epsilon: { type: 'string', default: '3' },
    rule: { type: 'string', multiple: true, default: ['history', 'history>clamp'] },
    seed: { type: 'string', multiple: true, default: ['11', '12', '13'] },
    case: { type: 'string', multiple: true },
    keep: { type: 'string' },
  },
})

/** Trains like `in-noise`: on flipped labels, without noise. */
const flipping = { poison: 'label-flip', skipsNoise: true } as const
const push = inNoise(0.5, 0)

/** Each attacker pushes on every second coordinate, so that their sums have nothing in common. */
const apart: VectorAttack = (view) => {
  const [center, goal] = [meanVector(view.honest), meanVector(view.colluding)]
  const half = Float32Array.from(goal, (x, k) => (k % 2 === view.rank % 2 ? x : Number(center[k])))
  return push({ ...view, colluding: [half] })
}

/** In each exchange one member gets a strong push, and the others noise. So each remembers something else. */
function inTurns(): Attack {
  const wrapMesh: Attack['wrapMesh'] = (mesh, context) => {
    let exchanges = 0
    const forge: PerRecipientAttack = (view, recipient) => {
      const place = view.honest.indexOf(recipient)
      if (place === 0) exchanges += 1
      return (place === exchanges % view.honest.length ? inNoise(1.5, 0) : inNoise(1, 1))(view)
    }
    return perRecipientForgingMesh(mesh, forge, context)
  }
  return { name: 'in-turns', text: 'in-turns', wrapMesh, ...flipping }
}

/** Returns a rule that loses its memory after every `rounds` rounds, as it does when its stored state is lost. */
function forgetting(text: string, rounds: number): RememberingRule {
  const first = parseRule(text) as RememberingRule
  const aged = (rule: RememberingRule, age: number): RememberingRule => ({
    ...rule,
    *withRound(...round) {
      return aged(yield* (age % rounds === 0 ? first : rule).withRound(...round), age + 1)
    },
  })
  return aged(first, 0)
}

/** Four honest members crash twice each. The simulator stalls unless each has rejoined before the next crash and the end. */
const crashes = Array.from({ length: 8 }, (_, i) => ({
  members: [i % 4],
  atMs: 1200 + 1600 * i,
  backAtMs: 1600 + 1600 * i,
}))

const fixed = 'in-noise:z=0.5'
const plainAttacks = [fixed, 'in-noise', 'adaptive', 'adaptive:z=0.5', 'switch-off', 'switch-off:z=0.5']
const cases: Readonly<Record<string, (rule: string) => Partial<Run>>> = {
  none: () => ({}),
  ...Object.fromEntries(plainAttacks.map((attack) => [attack, () => ({ attack })])),
  'in-noise:wait=20': () => ({ attack: 'in-noise:wait=20' }),
  'ipm:tau=2,from=21': () => ({ attack: 'ipm:tau=2,from=21' }),
  'in-noise, each attacker on its own coordinates': () => ({
    attack: { ...ownAttack('apart', apart), ...flipping },
  }),
  'in-noise to one member in turn, noise to the others': () => ({ attack: inTurns() }),
  'equivocate:scale=1': () => ({ attack: 'equivocate:scale=1' }),
  'forge-coordinates:count=8': () => ({ attack: 'forge-coordinates:count=8' }),
  'eight restarts': () => ({ crashes, workMs: 10 }),
  [`eight restarts, ${fixed}`]: () => ({ crashes, workMs: 10, attack: fixed }),
  [`memory lost every 7 rounds, ${fixed}`]: (rule) => ({
    attack: fixed,
    agreement: { protocol: 'local-steps', rule: forgetting(rule, 7) },
  }),
}

const cells = new Cells(values.keep, values.seed)
printRow(['attack', ...values.rule])
for (const [name, changesFor] of Object.entries(cases)) {
  if (values.case?.includes(name) === false) continue
  const row = [name]
  for (const rule of values.rule) {
    const measure = (seed: number) =>
      accuracyOf(Number(values.records), Number(values.epsilon), { ...changesFor(rule), rule, seed })
    row.push(await cells.mean(`${values.records}, ${values.epsilon}, ${rule}, ${name}`, measure))
  }
  printRow(row)
}
