/** Test cases for every rule of the table. */
import type { ExtraInputs } from '../../../../src/gar/gar.ts'
import { type Pipeline, parseRule } from '../../../../src/gar/pipeline.ts'
import { ruleTable } from '../../../../src/gar/rule-table.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { normalVectors } from '../helpers.ts'

const names = [...ruleTable].map(([name, { kind }]) => ({ name, kind }))

/** Every rule alone, every pre-aggregator before a rule, and longer pipelines. */
export const everyRule: readonly string[] = [
  ...names.map(({ name, kind }) => (kind === 'rule' ? name : `${name}>trmean`)),
  'nnm>nnm>krum',
  'arc>caf>clamp',
  'bucketing>centeredclipping>clamp',
]

export interface Case {
  readonly pipeline: Pipeline
  readonly vectors: readonly Float32Array[]
  readonly f: number
  /** A function, because a generator of random numbers can be used only once. */
  given(): ExtraInputs
}

/** Drawing long vectors takes longer than most rules. */
const drawn = new Map<string, Float32Array[]>()

/** At least seven vectors for the rule `text`, and all additional inputs that rules may need. */
export function caseFor(text: string, d: number): Case {
  const pipeline = parseRule(text)
  const f = Number.isFinite(pipeline.minimum(1)) ? 1 : 0
  const n = Math.max(7, pipeline.minimum(f))
  const normal = drawn.get(`${n} ${d}`) ?? normalVectors(1, n + 1, d)
  drawn.set(`${n} ${d}`, normal)
  const [start, ...vectors] = normal.map((vector) => vector.slice())
  const random = seededRandom(1, 'valid')
  const valid = vectors.map(() => random.bytes(Math.ceil(d / 8)))
  return {
    pipeline,
    vectors,
    f,
    given: () => ({ own: 1, start, valid, random: seededRandom(1, 'given') }),
  }
}
