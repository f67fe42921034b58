/** Every case of test/fixtures/vectors, compared with the results of published implementations. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { createRuleRunner, type RuleRunnerOptions } from '../../../../src/lab/conformance/rule-runner.ts'
import type { CaseResult } from '../../../../src/lab/conformance/run-cases.ts'
import { runConformance } from '../../../../src/lab/conformance/run-cases.ts'

const directory = fileURLToPath(new URL('../../../fixtures/vectors/', import.meta.url))

/** Number of cases that must match, by file: canonical ones and variants. */
const toMatch: Readonly<Record<string, readonly [canonical: number, variant: number]>> = {
  aksel: [117, 35],
  'alie-z': [1, 0],
  arc: [83, 0],
  attacks: [197, 80],
  average: [9, 0],
  bucketing: [6, 0],
  bulyan: [24, 24],
  caf: [7, 0],
  centeredclipping: [72, 0],
  cge: [76, 0],
  clipping: [34, 0],
  disagreements: [0, 0],
  geomed: [92, 0],
  krum: [155, 59],
  mda: [81, 0],
  meamed: [85, 35],
  median: [36, 32],
  monna: [77, 0],
  multikrum: [207, 61],
  mva: [7, 0],
  nnm: [83, 0],
  nonfinite: [0, 0],
  phocas: [76, 0],
  pipelines: [92, 0],
  smea: [7, 5],
  trmean: [85, 0],
}

async function resultsOf(options: RuleRunnerOptions): Promise<CaseResult[]> {
  const combiner = createRuleRunner(options)
  const results: CaseResult[] = []
  for await (const result of runConformance(directory, combiner)) results.push(result)
  await combiner.close()
  return results
}

const results = await resultsOf({})

test('no case fails', () => {
  assert.deepEqual(
    results.filter(({ outcome }) => outcome === 'failed'),
    [],
  )
})

test('every canonical case and every variant passes, and none is skipped', () => {
  for (const [file, totals] of Object.entries(toMatch))
    for (const [i, kind] of (['canonical', 'variant'] as const).entries()) {
      const ofKind = results.filter((one) => one.file === `${file}.json` && one.conformance === kind)
      assert.equal(ofKind.length, totals[i], `${file}, ${kind}`)
      assert.deepEqual(
        ofKind.filter(({ outcome }) => outcome !== 'passed'),
        [],
      )
    }
})

for (const options of [{ kernels: 'reference' }, { threads: 2 }] as const)
  test(`all cases have the same outcome with ${JSON.stringify(options)}`, async () => {
    assert.deepEqual(await resultsOf(options), results)
  })

test('46 informational cases and 24 known disagreements are skipped', () => {
  const count = (kind: CaseResult['conformance']) =>
    results.filter(({ conformance, outcome }) => conformance === kind && outcome === 'skipped').length
  assert.deepEqual([count('informational'), count(undefined)], [46, 24])
})

test('no case of a file is lost', () => {
  const counts = {
    aksel: 152,
    'alie-z': 1,
    arc: 83,
    attacks: 277,
    average: 9,
    bucketing: 6,
    bulyan: 58,
    caf: 7,
    centeredclipping: 72,
    cge: 76,
    clipping: 34,
    disagreements: 24,
    geomed: 92,
    krum: 214,
    mda: 81,
    meamed: 120,
    median: 68,
    monna: 77,
    multikrum: 268,
    mva: 7,
    nnm: 83,
    nonfinite: 36,
    phocas: 76,
    pipelines: 92,
    smea: 12,
    trmean: 85,
  }
  for (const [file, count] of Object.entries(counts))
    assert.equal(results.filter((one) => one.file === `${file}.json`).length, count, file)
  assert.equal(results.length, 2110)
})
