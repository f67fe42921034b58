import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type BreakFlags, breakRule } from '../../../../src/cli/lab/break.ts'
import { Screen } from '../../../../src/util/terminal/terminal.ts'

async function search(flags: Partial<BreakFlags>) {
  let text = ''
  const screen = new Screen({ write: (written: string) => (text += written) })
  const report = await breakRule(
    { rule: 'median', modelRule: 'median', members: 5, f: 1, steps: 10, seed: 1, ...flags },
    { screen, signal: new AbortController().signal },
  )
  return { report, text }
}

test('finds the strength from which an attack breaks plain averaging, and no such strength for the median', async () => {
  const averaged = { rule: 'average', modelRule: 'average', f: 0, byzantine: 1 }
  const { report, text } = await search({ ...averaged, attack: ['ipm', 'zero'] })
  const [worst, other] = report.attacks
  assert.match(worst?.attack ?? '', /^ipm:tau=/)
  assert.ok((worst?.harm ?? 0) > 1)
  // Four of five members send x and one sends -tau x. With tau = 4 the average is zero, and a smaller tau does not
  // break it.
  const tau = Number(worst?.from?.slice('tau='.length))
  assert.ok(tau >= 4 && tau < Number(worst?.attack.slice('ipm:tau='.length)), `${tau}`)
  assert.equal(other?.attack, 'zero')
  assert.match(text, /1 of 2 attacks break average; the worst is ipm/)
  const robust = await search({ attack: ['ipm', 'zero'] })
  assert.match(robust.text, /nothing breaks median/)
  assert.match(robust.text, /used the protocol learn/)
})

test('the harm of an attack is relative to a run without attackers', async () => {
  const { report, text } = await search({ attack: ['constant', 'bit-flip'], steps: 20 })
  const [worst, other] = report.attacks
  assert.match(worst?.attack ?? '', /^constant:value=-/)
  assert.ok((worst?.above ?? 0) > 0.05)
  assert.equal(worst?.above, (worst?.harm ?? 0) - report.unharmed)
  assert.match(text, /^constant\S+ +0\.\d+ {2}0\.\d+ above$/m)
  assert.match(other?.attack ?? '', /^bit-flip:rate=/)
  // An attacker that sends its own vector does no harm, and neither does a run without attackers.
  const { report: calm, text: printed } = await search({ attack: ['zero'], byzantine: 0 })
  assert.deepEqual(
    calm.attacks.map(({ above }) => above),
    [0],
  )
  assert.match(printed, /^zero +0\.\d+ {2}no harm found$/m)
  assert.match(printed, /^no harm found: none of 1 attacks /m)
})

test('the same seed gives the same result, and unknown attacks are rejected by name', async () => {
  const flags = { attack: ['alie'] }
  assert.deepEqual((await search(flags)).report, (await search(flags)).report)
  await assert.rejects(search({ attack: ['rudeness'] }), { code: 'COMMAND_BAD_OPTION', message: /rudeness/ })
})

test('an attack with parameters is rejected, and the error says that the search chooses them', async () => {
  await assert.rejects(search({ attack: ['ipm:tau=1'] }), {
    code: 'COMMAND_BAD_OPTION',
    message: /must be a name without parameters\. .* Write --attack ipm\.$/,
  })
})
