import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Findings } from '../../../../src/daemon/status/findings.ts'
import { MemberHistories } from '../../../../src/daemon/status/member-history.ts'
import { seededRandom } from '../../../../src/util/prng.ts'

/** Returns the findings of member 0, and a function that plays rounds with one norm for each member. */
function swarmOf(sizes: readonly number[], { f = 1, isScript = true, isPrivate = false, after = 0 } = {}) {
  const peers = sizes.map((_, i) => `${i}`)
  const histories = new MemberHistories('0', () => f)
  const findings = new Findings({
    self: '0',
    swarm: () => ({ f, steps: 200 }),
    members: () => peers,
    histories,
    published: undefined,
    isHonest: true,
    isPrivate: () => isPrivate,
  })
  findings.begin({ judgesUpdates: isScript })
  let step = after
  const play = (rounds: number, norms: readonly number[]) => {
    const median = Number(norms.toSorted((a, b) => a - b)[norms.length >> 1])
    const updates = norms.map((norm, i) => ({ peer: `${i}`, length: norm / median, size: Number(sizes[i]) }))
    for (let round = 0; round < rounds; round++) {
      histories.addStep(++step, new Map(updates.map(({ peer }) => [peer, 'counted'])))
      findings.addUpdates(step, updates)
      findings.review()
    }
    return findings.all.map(({ about, code }) => `${about} ${code.replace('FINDING_', '')}`).join()
  }
  return { findings, play }
}

const equalSizes = [100, 100, 100, 100]
const lastAt = (norm: number) => [1, 1, 1, norm]

test('a member is named for over three times the norm in nine rounds of ten', () => {
  const after = (usual: number, large: number, norm = 3.1) => {
    const { play } = swarmOf(equalSizes)
    play(usual, lastAt(1))
    return play(large, lastAt(norm))
  }
  assert.deepEqual([after(1, 9), after(3, 27)], ['3 OVERSIZED', '3 OVERSIZED'])
  assert.deepEqual([after(0, 9), after(2, 8), after(0, 20, 2.9)], ['', '', ''])
  assert.equal(after(0, 20, 50), '3 UPDATES', 'one finding is enough')
  assert.equal(after(4, 196, 10), '', 'the others have converged')
})

test('size explains a norm, and more so for a script', () => {
  const after = (norm: number, isScript: boolean) =>
    swarmOf([10, 10, 10, 160], { isScript }).play(10, lastAt(norm))
  assert.deepEqual([after(47, true), after(49, true)], ['', '3 OVERSIZED'])
  assert.deepEqual([after(11, false), after(13, false)], ['', '3 OVERSIZED'])
})

test('a small site may move up to twice as far', () => {
  // Four real hospitals: all of the third one's patients have one class, and the fourth one stands still.
  assert.equal(swarmOf([199, 172, 30, 85]).play(10, [0.9, 1, 5.3, 0.001]), '3 UPDATES')
  assert.equal(swarmOf([100, 100, 100, 1]).play(10, lastAt(6.1)), '3 OVERSIZED')
})

test('f attackers do not cover for each other, and f = 0 names a member too', () => {
  assert.equal(
    swarmOf(Array(7).fill(100), { f: 2 }).play(10, [1, 1, 1, 1, 1, 7, 7]),
    '5 OVERSIZED,6 OVERSIZED',
  )
  assert.equal(swarmOf(equalSizes, { f: 0 }).play(10, lastAt(7)), '3 OVERSIZED')
})

test('nobody is named without sizes, in a private swarm, or for the rounds after a restart', () => {
  for (const { play } of [
    swarmOf([100, 100, 100, 0]),
    swarmOf([0, 0, 100, 100]),
    swarmOf(equalSizes, { isPrivate: true }),
    swarmOf(equalSizes, { after: 12 }),
  ])
    assert.equal(play(150, lastAt(7)), '')
})

test('the finding survives a restart, until three rounds in a row are clearly sound', () => {
  const [before, { findings, play }] = [swarmOf(equalSizes), swarmOf(equalSizes, { after: 12 })]
  before.play(12, lastAt(7))
  findings.begin({ judgesUpdates: true, stored: before.findings.state })
  play(30, lastAt(2))
  play(2, lastAt(1))
  assert.match(`${findings.all[0]?.message}`, /over 3 times .* in 12 of the first 12 rounds/)
  assert.equal(play(1, lastAt(1)), '')
})

test('no norms and sizes of attackers get an honest member named, in random swarms', () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = seededRandom(seed, 'framing')
    const pick = (values: readonly number[]) => Number(values[random.below(values.length)])
    const f = pick([1, 1, 2, 3])
    const honest = Array.from({ length: 2 * f + pick([1, 1, 2]) }, () => pick([10, 10, 50, 1000]))
    const exponent = pick([0, 0.5, 1])
    const norms = honest.map((size) => size ** exponent * (1 + random.uniform()))
    const { findings, play } = swarmOf([...honest, ...Array(f).fill(pick([0, 1, 50, 2 ** 32 - 1]))], { f })
    play(10, [...norms, ...Array(f).fill(pick([0, 0.001, 50, 1e6]))])
    const wrong = findings.all.filter(({ about }) => Number(about) < honest.length)
    assert.deepEqual(wrong, [], `seed ${seed}`)
  }
})
