import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatStatus } from '../../../../src/cli/swarm/status.ts'
import { learnTogether } from '../../agreement/learn-swarm.ts'
import { threeMemberTracker } from '../../daemon/three-member-tracker.ts'
import { statusOf } from '../../results/dashboard/sample-swarm.ts'

/** Returns the status lines of a member after four steps, in a swarm that may have a silent attacker. */
async function linesAfter(profile: 'practical' | 'proven', attackers: readonly (() => void)[] = []) {
  const made = threeMemberTracker()
  const { reports } = await learnTogether({ n: 4, f: 1, seed: 7, steps: 4, profile, attackers })
  for (const report of reports[0] ?? []) made.recordStep(report, 0)
  return formatStatus('here', made.status())
}

const lineOf = (lines: readonly string[], head: string) => lines.find((line) => line.startsWith(head)) ?? ''

test('a single exchange shows its spread, and several also show the spread after them', async () => {
  const practical = await linesAfter('practical')
  assert.match(lineOf(practical, 'gradients'), /^gradients {2}spread \d[\d.e-]*$/)
  assert.equal(lineOf(practical, 'shrinking'), '')
  const proven = await linesAfter('proven')
  assert.match(lineOf(proven, 'gradients'), /^gradients {2}spread \d[\d.e-]* -> \d[\d.e-]*$/)
  // Models are exchanged in 4 steps, and gradients in all but the first.
  assert.match(lineOf(proven, 'shrinking'), /^shrinking {2}0 of 7 agreements /)
})

test('late members are reported with advice, and only then with what the proof covers', async () => {
  const calm = await linesAfter('practical')
  assert.ok(!calm.some((line) => /was late|^missing/.test(line)))
  const lines = await linesAfter('practical', [() => {}])
  assert.match(lineOf(lines, 'models'), /, a member was late in 1 of 1 exchange$/)
  const missing = lineOf(lines, 'missing')
  assert.match(
    missing,
    /^missing +Training went on without a late member in 8 exchanges\. .*check its machine/,
  )
  assert.match(lines[lines.indexOf(missing) + 1] ?? '', /^ +The proof covers .* only if at most 1 member was/)
})

test('it counts the exchanges beyond the proof', async () => {
  const lines = await linesAfter('practical', [() => {}])
  assert.match(lineOf(lines, 'exchanges'), /^exchanges {2}8 beyond the proof, 0 by trimmed mean/)
})

test('an engine that is not used comes with its reason', () => {
  const tracker = threeMemberTracker()
  tracker.setBackend('onnxruntime on cpu', [
    { engine: 'onnxruntime on cuda', reason: 'its driver is missing' },
  ])
  assert.equal(
    lineOf(formatStatus('here', tracker.status()), 'not used'),
    'not used   onnxruntime on cuda: its driver is missing',
  )
})

test('it shows what the rule did with each member, and the evidence of faults', () => {
  const text = formatStatus('here', statusOf(0, 40)).join('\n')
  assert.match(
    text,
    /^member +…ample6 working, .*\n +ignored in 7 of 8 rounds since this member started, distance 4\.0$/m,
  )
  assert.match(text, /^fault +MESH_EQUIVOCATION by …ample7, 40 times: sent two .*; first in round 1/m)
})

test('it names the members whose model to take if too few vouch for this one', () => {
  const record = { path: 'record.json', digest: '', signers: ['a'], needed: 2, takeFrom: ['b'] }
  const lines = formatStatus('here', { ...statusOf(0, 40), names: { a: 'Aachen', b: 'Bonn' }, record })
  assert.match(lineOf(lines, 'record'), /by Aachen \(too few: 2 needed\); take the model of Bonn$/)
})
