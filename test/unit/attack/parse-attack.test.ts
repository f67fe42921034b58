/** The syntax of attacks. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attackTable } from '../../../src/attack/attack-table.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'

test('every attack can be written by its name alone, and its text parses to the same attack', () => {
  for (const name of Object.keys(attackTable)) {
    const { text } = parseAttack(name)
    assert.equal(parseAttack(text).text, text)
    assert.equal(text.split(':', 1).join(), name)
  }
})

test('the text has all parameters with their defaults, and the attacked steps only if they were given', () => {
  assert.equal(parseAttack('ipm').text, 'ipm:tau=10')
  assert.equal(parseAttack(' ipm : tau = 0.5 ').text, 'ipm:tau=0.5')
  assert.equal(parseAttack('min-max:dev=sign').text, 'min-max:dev=sign')
  assert.equal(parseAttack('alie:tau=auto,of=all').text, 'alie:tau=auto,of=all,direction=up,ddof=1')
  assert.equal(parseAttack('label-flip:claim=0').text, 'label-flip:claim=0')
  assert.equal(parseAttack('silent:from=6').text, 'silent:from=6')
  assert.equal(parseAttack('zero:every=2,from=3').text, 'zero:from=3,every=2')
})

test('only attacks on data have a poison', () => {
  const poisons = Object.keys(attackTable).filter((name) => parseAttack(name).poison !== undefined)
  assert.deepEqual(
    poisons,
    ['label-flip', 'backdoor', 'bounded-backdoor', 'edge-backdoor', 'in-noise'],
    'add the new attack on data to this list, and test its poison in test/unit/data/sampling/poison.test.ts',
  )
})

const mistakes: readonly [text: string, code: string, message: RegExp][] = [
  ['ipn', 'ATTACK_UNKNOWN', /"ipn" is not a known attack.*sign-flip/],
  ['toString', 'ATTACK_UNKNOWN', /is not a known attack/],
  ['ipm:eps=1', 'ATTACK_BAD_PARAMETER', /ipm has no parameter "eps"\. .*tau, from, until, every/],
  ['ipm:tau=1,tau=2', 'ATTACK_BAD_PARAMETER', /got the parameter tau twice/],
  ['label-flip:rush=2', 'ATTACK_BAD_PARAMETER', /no parameter "rush"\. .*: from, until, every, claim\./],
  ['backdoor:share=20', 'ATTACK_BAD_VALUE', /auto or a number from 0 to 1/],
  [
    'ipm:claim=4294967296',
    'ATTACK_BAD_VALUE',
    /huge, split, alternating or a whole number from 0 to 4294967295/,
  ],
  ['ipm:tau', 'ATTACK_BAD_VALUE', /ipm:tau cannot be ""\. Use a number/],
  ['ipm:tau=x', 'ATTACK_BAD_VALUE', /cannot be "x"/],
  ['ipm:tau=Infinity', 'ATTACK_BAD_VALUE', /a number/],
  ['min-max:dev=median', 'ATTACK_BAD_VALUE', /Use std, sign, unit_vec/],
  ['alie:tau=large', 'ATTACK_BAD_VALUE', /Use auto or a number/],
  ['bit-flip:bit=32', 'ATTACK_BAD_VALUE', /a whole number from 0 to 31/],
  ['bit-flip:rate=1.5', 'ATTACK_BAD_VALUE', /a number from 0 to 1/],
  ['zero:from=0', 'ATTACK_BAD_VALUE', /a whole number from 1/],
  ['zero:every=1.5', 'ATTACK_BAD_VALUE', /a whole number from 1/],
]

for (const [text, code, message] of mistakes)
  test(`${text} is refused with ${code}`, () => {
    assert.throws(
      () => parseAttack(text),
      (error: Error & { code?: string }) => {
        assert.equal(error.code, code)
        assert.match(error.message, message)
        return true
      },
    )
  })
