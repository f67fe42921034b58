/** The f that `medoid init` derives, and its plain words about it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { toleranceLines } from '../../../../src/settings/swarm-file/describe-tolerance.ts'

const fOf = (...set: string[]) => newSwarm(set).settings.f
const toleranceOf = (...set: string[]) => toleranceLines(newSwarm(set), 10)

test('from ten members on, f is a fifth of them unless it is given', () => {
  assert.deepEqual(
    [4, 9, 10, 20, 71, 256].map((n) => fOf(`n=${n}`)),
    [1, 1, 2, 4, 14, 51],
  )
  assert.equal(fOf('f=1', 'n=71'), 1)
  assert.equal(fOf('n=71', 'f=0'), 0)
})

test('the derived f never takes a swarm out of the proof', () => {
  const variants = [
    'agreement.rule=bulyan',
    'agreement.modelRule=mda',
    'agreement.protocol=learn',
    'agreement.protocol=aggregathor',
    'synchrony.policy=quorum',
    'synchrony.late=f',
    'synchrony.late=3',
    'privacy.epsilon=8',
  ]
  for (const variant of variants)
    for (const n of [10, 20, 71]) {
      const [given, derived] = [['f=1'], []].map((f) => newSwarm([`n=${n}`, variant, ...f]))
      const standings = [given, derived].map((swarm) => swarm?.protocol.assess(swarm.plan).standing)
      assert.equal(standings[1], standings[0], `${variant} among ${n}`)
    }
  assert.equal(fOf('n=20', 'synchrony.policy=quorum'), 3)
})

test('attackers and absent members are counted together, and nothing is promised outside the proof', () => {
  assert.deepEqual(toleranceOf('n=71'), [
    'tolerates 14 of the 71 members may attack or be absent, counted together, such as 7 attackers and 7 absent',
    '          a run starts only with all members, and training pauses while more than 14 are away',
  ])
  assert.deepEqual(toleranceOf('f=0'), ['tolerates no attacker and no absent member, because f is 0'])
  assert.deepEqual(toleranceOf('n=3'), [])
})
