import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type DemoFlags, withIntroDefaults, withQuickRounds } from '../../../../src/cli/swarm/demo.ts'

const defaults = {
  peers: 7,
  byzantine: 2,
  attack: 'ipm,equivocate',
  rule: 'lenient>clamp',
  modelRule: 'trmean',
  steps: 28,
  model: 'mlp',
  seed: 1,
}

for (const [given, expected] of [
  [{}, 'mda: 5 peers, 1 attacking, 70 rounds'],
  [{ introSteps: 300 }, 'mda: 5 peers, 1 attacking, 300 rounds'],
  [{ introSteps: 300, steps: 9 }, 'mda: 5 peers, 1 attacking, 9 rounds'],
  [{ introSteps: 300, rule: 'average' }, 'default: 7 peers, 2 attacking, 20 rounds'],
  [{ attack: 'alie', steps: 9 }, 'mda: 5 peers, 1 attacking, 9 rounds'],
  [{ byzantine: 2 }, 'mda: 9 peers, 2 attacking, 70 rounds'],
  [{ peers: 4, byzantine: 1 }, 'default: 4 peers, 1 attacking, 20 rounds'],
  [{ attack: 'alie,ipm' }, 'default: 7 peers, 2 attacking, 20 rounds'],
  [{ attack: 'ipm:claim=huge' }, 'default: 7 peers, 2 attacking, 20 rounds'],
  [{ rule: 'average' }, 'default: 7 peers, 2 attacking, 20 rounds'],
  [{ quick: true }, 'default: 7 peers, 2 attacking, 20 rounds'],
  [{ epsilon: 3 }, 'default: 7 peers, 2 attacking, 28 rounds'],
] as const)
  test(`demo --intro with ${JSON.stringify(given)} runs ${expected}`, () => {
    const isDefault = (name: string) => !(name in given)
    const flags = withIntroDefaults({ ...defaults, ...given, intro: true } as DemoFlags, isDefault)
    const { learn = 'default', peers, byzantine, steps } = withQuickRounds(flags, isDefault)
    assert.equal(`${learn}: ${peers} peers, ${byzantine} attacking, ${steps} rounds`, expected)
  })
