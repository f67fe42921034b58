import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownAttack } from '../../../src/attack/own-attack.ts'
import { largestSize } from '../../../src/util/typed-array.ts'
import { learnWords } from './own-words.ts'

const everySite = Array(5).fill('words')

test('MDA learns rows that one site uses, without a warning', async () => {
  const { accuracy, held } = await learnWords('mda')
  assert.ok(accuracy > 0.98, `${accuracy}`)
  assert.deepEqual(held, [])
})

test('an attacker moves an unused row by at most a fifth of the largest honest step', async () => {
  const row = 199
  let bound = 0
  // Its share of the honest gradients makes it everybody's nearest neighbour.
  const attack = ownAttack('one-row', ({ phase, own, honest }) => {
    if (phase !== 'gradient') return own
    const largest = Math.max(...honest.map((gradient) => largestSize(gradient.subarray(0, -1))))
    bound = largest / 5
    return own.map((_, k) =>
      k === row ? -9 * largest : honest.reduce((sum, one) => sum + Number(one[k]), 0),
    )
  })
  const moveWith = async (...set: string[]) =>
    Number((await learnWords('mda', { attack, set: ['training.steps=1', ...set] })).model[row])

  const move = await moveWith()
  assert.ok(move > 0 && move <= 1.0001 * bound, `${move} against ${bound}`)
  assert.ok(
    (await moveWith('defaults=plain', 'agreement.rule=normalise>nnm>mda', 'synchrony.late=0')) > 2 * bound,
  )
})

test('without leeway, every site reports the table', async () => {
  const { accuracy, held } = await learnWords('mda', { set: ['agreement.tableLeeway=false'] })
  assert.ok(accuracy < 0.6, `${accuracy}`)
  assert.deepEqual(held, everySite)
})

test('under the median, sites report rows that fewer than half of them use', async () => {
  assert.deepEqual((await learnWords('median', { vocabularies: [0, 0, 1, 1, 2] })).held, everySite)
  assert.deepEqual((await learnWords('median', { vocabularies: [0, 0, 0, 1, 1] })).held, ['words', 'words'])
})

const large = { dimension: 10_240 }

test('quantised gradients keep rare rows beside the bias, which every text moves', async () => {
  const exact = await learnWords('mda', { ...large, set: ['agreement.gradientBits=32'] })
  const { accuracy, held, model } = await learnWords('mda', large)
  assert.notDeepEqual(model, exact.model)
  assert.ok(accuracy > exact.accuracy - 0.01, `${accuracy} against ${exact.accuracy}`)
  assert.deepEqual(held, [])
})

test('rounding neither invents a held tensor nor hides one', async () => {
  for (const learn of ['mda', 'median'] as const)
    for (const seed of [1, 2, 3])
      assert.deepEqual((await learnWords(learn, { ...large, seed, vocabularies: [0, 0, 0, 0, 0] })).held, [])

  assert.deepEqual(
    (await learnWords('mda', { ...large, set: ['agreement.tableLeeway=false'] })).held,
    everySite,
  )
})
