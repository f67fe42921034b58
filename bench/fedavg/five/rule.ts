/**
 * Reads each round's updates as float32, lets the last site attack, and writes the rule's result. With an `edition`, the
 * updates are quantised as in a swarm of that edition.
 */
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { roundingAggregate } from '../../../src/attack/vector-attack.ts'
import { initSettings } from '../../../src/commands/swarm/init-settings.ts'
import { withLeeway } from '../../../src/gar/leeway.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { bytesOf } from '../../../src/util/typed-array.ts'
import { initSwarm } from '../../../test/init-swarm.ts'
import { openSenders } from './senders.ts'

const {
  rule: text,
  f,
  attack,
  tables,
  sizes,
  dimension,
  buffers,
  edition,
  ...sending
} = JSON.parse(process.argv[2] ?? '')
const n = sizes.length
if (attack.includes('claim=huge')) sizes[n - 1] = 2 ** 31
const ofParameters = withLeeway(parseRule(text ?? initSettings().agreement.rule), { tables, n })
const ofBuffers = parseRule('trmean')
const count = dimension - buffers

function rule(vectors: readonly Float32Array[]): Float32Array {
  const result = new Float32Array(dimension)
  const part = (from: number, to: number) => vectors.map((vector) => vector.subarray(from, to))
  result.set(ofParameters(part(0, count), f, { sizes: sizes.slice(0, vectors.length) }))
  if (buffers > 0) result.set(ofBuffers.aggregate(part(count, dimension), f), count)
  return result
}

const aggregate = roundingAggregate(rule)
const isAttacking = attack !== 'none' && attack !== 'left-out'
const forge = isAttacking ? parseAttack(attack).forge?.() : undefined
if (isAttacking && forge === undefined) throw new Error(`${attack} needs daemons`)

const all = new Float32Array(n * dimension)
const honest = Array.from({ length: n - 1 }, (_, j) => all.subarray(j * dimension, (j + 1) * dimension))
const own = all.subarray(-dimension)
const view = {
  honest,
  own,
  colluding: [own],
  sizes: sizes.slice(0, -1),
  attackers: 1,
  rank: 0,
  aggregate,
  random: seededRandom(1),
}
const senders = edition
  ? openSenders({ ...initSwarm().plan, n, dimension, buffers, edition }, sending)
  : undefined
let filled = 0
for await (const piece of process.stdin) {
  bytesOf(all).set(piece, filled)
  filled = (filled + piece.length) % all.byteLength
  if (filled > 0) continue
  for (const [site, update] of honest.entries()) senders?.send(site, update)
  const last = forge?.(view).slice() ?? own
  senders?.send(n - 1, last, isAttacking)
  const result = rule(attack === 'left-out' ? honest : [...honest, last])
  senders?.endRound(result)
  process.stdout.write(bytesOf(result))
}
