import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MirrorChoice } from '../../../../src/peer/pull/mirror-choice.ts'
import { MirrorTimes } from '../../../../src/peer/pull/mirror-times.ts'

const relays = ['r', 's', 't']

test('in each step, exactly one reachable member pulls from the origin, and none waits in a circle', () => {
  const firsts = new Set<string | undefined>()
  for (let step = 1; step <= 20; step++) {
    const mirrorsOf = (self: string) =>
      new MirrorChoice(self).mirrorsFor(
        'origin',
        step,
        'dialled-in',
        relays.filter((one) => one !== self),
      )
    const [first, second, third] = relays.map(mirrorsOf).sort((a, b) => a.length - b.length)
    assert.deepEqual([first, second, third?.length], [[], third?.slice(0, 1), 2])
    firsts.add(second?.[0])
  }
  assert.equal(firsts.size, 3)
})

test('a late mirror is asked last, a replaced one not at all, and each failure doubles the time', () => {
  const choice = new MirrorChoice('self')
  const mirrors = (step: number, origin = 'origin') => choice.mirrorsFor(origin, step, 'relayed', relays)
  choice.record('origin', 'r', 1, 'late')
  choice.record('origin', 's', 1, 'replaced')
  assert.deepEqual(mirrors(9), ['t', 'r'])
  assert.deepEqual([mirrors(9, 'other').length, mirrors(10).length], [3, 3])
  choice.record('origin', 's', 10, 'replaced')
  assert.deepEqual([mirrors(26).length, mirrors(27).length], [2, 3])
})

test('a mirror that fails for over a third of the origins is avoided for all', () => {
  const choice = new MirrorChoice('self')
  const origins = [...'abcdefghi']
  const isLastForAll = (step: number) =>
    origins.map((origin) => choice.mirrorsFor(origin, step, 'relayed', relays)).every((all) => all[2] === 'r')
  assert.ok(!isLastForAll(1))
  for (const origin of 'abc') choice.record(origin, 'r', 1, 'late')
  assert.ok(!isLastForAll(2))
  choice.record('d', 'r', 2, 'late')
  assert.deepEqual([isLastForAll(3), isLastForAll(10), isLastForAll(11)], [true, true, false])
})

test('a faulty mirror cannot raise its own time limit, but a general load does', () => {
  const times = new MirrorTimes(250)
  const download = (origin: string, server: string) => ({ origin, server, byteLength: 1024 })
  const patienceMs = () => times.patienceMs(download('origin', 'liar'))
  times.onMirrored(download('origin', 'honest'), 1_000)
  times.onBytes(download('a', 'honest'), 1_000)
  assert.equal(patienceMs(), 250 + 1_500)
  times.onMirrored(download('origin', 'liar'), 1_700)
  for (const origin of ['b', 'c', 'd']) times.onBytes(download(origin, 'liar'), 60_000)
  assert.equal(patienceMs(), 250 + 1_500)
  times.onBytes(download('a', 'honest'), 2_000)
  assert.equal(patienceMs(), 250 + 3_000)
  times.onBytes(download('a', 'honest'), 60_000)
  assert.equal(patienceMs(), 250 + 1.5 * 4 * 1_250)
})

test('the time limit follows an origin whose link has become slower', () => {
  const times = new MirrorTimes(250)
  const download = { origin: 'origin', server: 'r', byteLength: 1024 }
  times.onMirrored(download, 1_000)
  times.onReplaced(download, 500)
  assert.equal(times.patienceMs(download), 250 + 1_500)
  times.onReplaced(download, 8_000)
  assert.equal(times.patienceMs(download), 250 + 12_000)
})

test('a mirror is avoided for at most 256 rounds, however often it has failed', () => {
  const choice = new MirrorChoice('self')
  for (let step = 1; step <= 10; step++) choice.record('origin', 's', step, 'replaced')
  const isAsked = (step: number) => choice.mirrorsFor('origin', step, 'relayed', relays).includes('s')
  assert.deepEqual([10 + 256, 10 + 257].map(isAsked), [false, true])
})
