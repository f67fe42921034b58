/** With `FULL=1`, this tries every point. `POINTS=3,4` tries only those, and `CASES` is a pattern for the names. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shortOrFull } from './length.ts'
import { type Accident, crashInEachRound, failCall, failRead } from './oracle/accidents.ts'
import { assertUnchanged, play } from './oracle/oracle.ts'
import type { Setup } from './oracle/sites.ts'

interface Case extends Setup {
  readonly accident?: Accident
  /** The points that CI tries. */
  readonly sample: readonly number[]
}

const large = { isQuantised: true, streams: true, bytesPerMs: 150 }

const cases: Record<string, Case> = {
  'one of two, with local tensors': { sites: 2, victims: [1], hasLocalTensors: true, sample: [2, 8, 20] },
  'both of two lose power': { sites: 2, victims: [1, 0], crash: 'cutPower', sample: [7, 12] },
  'one of three, quantised': { sites: 3, victims: [1], isQuantised: true, sample: [0, 9] },
  'one of four, private': { sites: 4, victims: [1], isPrivate: true, sample: [0, 22, 36] },
  'one of four starts slowly': { sites: 4, victims: [1], loadMs: 2_000, sample: [0, 12] },
  'two of four, streaming on slow links': { sites: 4, victims: [1, 2], ...large, sample: [8, 16] },
  'all of four, with an agreement in each round': { sites: 4, victims: [1, 0, 2, 3], every: 1, sample: [20] },
  'three of seven': { sites: 7, victims: [1, 2, 3], sample: [7] },
  'a call fails': { sites: 4, victims: [1], isQuantised: true, accident: failCall, sample: [12] },
  'a read fails': { sites: 3, victims: [1], isQuantised: true, accident: failRead, sample: [20] },
}

function* everyPoint(): Generator<number> {
  for (let point = 0; ; point++) yield point
}

for (const [name, { accident = crashInEachRound, sample, ...setup }] of Object.entries(cases))
  test(`a restart changes nothing: ${name}`, { skip: !name.match(process.env.CASES ?? '') }, async (t) => {
    const chosen = process.env.POINTS?.split(',').map(Number)
    const undisturbed = await play(setup)
    assertUnchanged(setup, undisturbed, undisturbed)
    const violations: string[] = []
    let accidents = 0
    for (const point of chosen ?? shortOrFull<Iterable<number>>(sample, everyPoint())) {
      const happened: string[] = []
      await play(setup, (stage) => accident(stage, setup, point, happened))
        .then((outcome) => assertUnchanged(setup, outcome, undisturbed))
        .catch((error) => violations.push(`point ${point} (${happened.join('; ')}): ${error.message}`))
      if (happened.length === 0) break
      accidents += happened.length
    }
    t.diagnostic(`${accidents} accidents`)
    assert.ok(violations.length === 0, violations.join('\n'))
    assert.ok(accidents > 0)
  })
