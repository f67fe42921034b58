/** The row of BTARD: which sizes are proven, which parameters are valid, and the description of its tags. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { isCodedError } from '../../../../../src/util/coded-error.ts'
import { type ProtocolSwarm, planOf } from '../../../protocols/protocol-swarm.ts'

function assess(protocol: string, swarm: Pick<ProtocolSwarm, 'n' | 'f' | 'late' | 'policy'>): string {
  return parseProtocol(protocol).assess(planOf({ ...swarm, protocol, steps: 1 })).standing
}

test('n >= 4f+1 and n >= 2f+1+m are proven; smaller swarms run outside the proof', () => {
  assert.equal(assess('btard', { n: 5, f: 1 }), 'proven')
  assert.equal(assess('btard', { n: 4, f: 1 }), 'outside-proof')
  assert.equal(assess('btard', { n: 9, f: 2 }), 'proven')
  assert.equal(assess('btard', { n: 8, f: 2 }), 'outside-proof')
  assert.equal(assess('btard:validators=4', { n: 9, f: 2 }), 'proven')
  assert.equal(assess('btard:validators=5', { n: 9, f: 2 }), 'outside-proof')
  assert.equal(assess('btard', { n: 2, f: 0 }), 'proven')
})

test('a swarm without contributors or without deadlines is impossible, and one with late honest peers is not proven', () => {
  assert.equal(assess('btard:validators=2', { n: 2, f: 0 }), 'impossible')
  assert.equal(assess('btard', { n: 9, f: 2, policy: 'quorum' }), 'impossible')
  const late = parseProtocol('btard').assess(planOf({ protocol: 'btard', n: 9, f: 2, late: 1, steps: 1 }))
  assert.equal(late.standing, 'outside-proof')
  assert.match(late.sentence, /late is banned/)
})

test('invalid parameters are rejected', () => {
  for (const text of [
    'tau=0',
    'tau=-1',
    'tau=x',
    'validators=0',
    'validators=1.5',
    'delta=0',
    'tolerance=0',
    'm=1',
  ])
    assert.throws(
      () => parseProtocol(`btard:${text}`),
      (error) => isCodedError(error, 'AGREEMENT_BAD_PARAMETER'),
      text,
    )
  assert.equal(parseProtocol('btard:tau=0.5').text, 'btard:tau=0.5,validators=1,tolerance=0.00001,delta=10')
})

test('every tag has its maximum size, and unknown tags have no description', () => {
  const { describe } = parseProtocol('btard')
  const plan = planOf({ protocol: 'btard', n: 5, f: 1, steps: 1 })
  const members = ['a', 'b', 'c', 'd', 'e'].map((peer) => ({ peer, role: 'peer' }))
  const description = describe(plan, members)
  const tag = { step: 1, kind: 'said', round: 0 }
  const maxBytes = (phase: string) => description({ ...tag, phase })?.maxBytes
  assert.deepEqual(['commit', 'aggregate', 'reveal', 'scalars', 'accuse'].map(maxBytes), [
    32 * 6,
    4 * 6,
    32,
    16 * 5,
    2,
  ])
  assert.equal(description({ ...tag, phase: 'part', kind: 'part' })?.audience, 'recipients')
  const unknown = [
    { phase: 'commit', round: 1 },
    { phase: 'commit', kind: 'view', round: 3 },
    { phase: 'commit', kind: 'king' },
    { phase: 'commit', kind: 'copy' },
    { phase: 'commit', kind: 'copy', origin: 'stranger' },
    { phase: 'commit', origin: 'a' },
    { phase: 'commit', part: 1 },
    { phase: 'part' },
  ]
  for (const changes of unknown) assert.equal(description({ ...tag, ...changes }), undefined)
})
