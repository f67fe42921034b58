/** A model must not take a code for a missing value for a measurement. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { save } from '../../data/saved-files.ts'
import { evaluated, predictions, trained } from '../trained-models.ts'

const patients = (ages: readonly (number | string)[]) =>
  save({ 'a.csv': ['age,outcome', ...ages.map((age, i) => `${age},${i % 2 ? 'ill' : 'well'}`)].join('\n') })

const usual = Array.from({ length: 60 }, (_, i) => 30 + i)

for (const normalise of ['numbers', 'none'] as const)
  test(`predict and evaluate refuse such a code, with data.normalise: ${normalise}`, async () => {
    const samples = { kind: 'table', target: 'outcome', normalise } as const
    const { directory } = await trained('table', await patients(usual), { samples, steps: 1 })
    for (const [code, ages] of [
      [-999, [-999, -999]],
      [-99, [50, -99]],
      [999, [999, 50]],
      [-1, [...usual, -1, -1, -1]],
    ] as const) {
      const refusal = { code: 'DATA_MISSING_CODE', message: new RegExp(`"age" of .* has ${code},`) }
      await assert.rejects(predictions(directory, await patients(ages)), refusal)
      await assert.rejects(evaluated(directory, await patients(ages)), refusal)
    }
    for (const ages of [
      [40, 41, 99],
      ['', 50, -999.01],
    ])
      assert.equal((await predictions(directory, await patients(ages))).rows.length, 3)
  })
