import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineStored } from '../../../src/agreement/combine-stored.ts'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { ruleTable } from '../../../src/gar/rule-table.ts'
import { squaredDistancesTo } from '../../../src/gar/spread.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { readLength, type StoredVector } from '../../../src/util/stored-data.ts'

const random = seededRandom(1)
const vectors = Array.from({ length: 8 }, (_, i) =>
  Float32Array.from({ length: readLength + 1001 }, () => (i + 1) * random.uniform()),
)
const [start = assert.fail()] = vectors
const stored = vectors.map(
  (vector): StoredVector => ({
    length: vector.length,
    read(from, into) {
      assert.ok(into.length <= readLength, 'more than a block was read')
      into.set(vector.subarray(from, from + into.length))
    },
  }),
)

const texts = Array.from(ruleTable, ([name, { kind }]) => (kind === 'rule' ? name : `${name}>trmean`))
// Members exchange no vectors with holes.
for (const text of [...texts.filter((text) => !text.endsWith('-nan')), 'arc>caf', 'midpoint'])
  test(`${text} reads blocks only, and gives the same bits and distances as in memory`, async () => {
    const rule = parseAgreementRule(text)
    const f = text === 'average' ? 0 : 1
    const extra = () => ({ own: 0, start, random: seededRandom(2) })
    const distances: Float64Array[] = []
    const result = await combineStored(rule, stored, f, {
      ...extra(),
      onDistances: (found) => distances.push(found),
    })
    assert.deepEqual(result, rule.aggregate(vectors, f, extra()))
    assert.deepEqual(distances, [squaredDistancesTo(result, vectors)])
  })
