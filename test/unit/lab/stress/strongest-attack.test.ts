import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StressRun } from '../../../../src/lab/stress/report.ts'
import { gradientUsed, strongestAttack } from '../../../../src/lab/stress/strongest-attack.ts'

function run(behaviour: string, more: Partial<StressRun> = {}): StressRun {
  const facts = { rule: 'r', f: 1, folder: '', seconds: 1, notes: [], sites: [] }
  return { method: 'medoid', behaviour, outcome: 'finished', ...facts, ...more }
}

function reasonOf(runs: readonly StressRun[], isPrivate = false): string {
  const attack = strongestAttack(runs, isPrivate)
  return attack.tried ? 'tried' : attack.reason
}

test('a run names the gradient that its attacker had in most rounds', () => {
  const attacker = (failed: number, ...codes: string[]) => ({
    attackGradients: { asked: 10, failed },
    warnings: codes.map((code) => ({ code, message: '' })),
  })
  assert.equal(gradientUsed('margin:claim=huge', attacker(1)), 'margin')
  assert.equal(gradientUsed('margin', attacker(0, 'MODEL_TRAINER_NO_MARGIN')), 'loss')
  assert.equal(gradientUsed('ascent', attacker(0)), 'loss')
  assert.equal(gradientUsed('ascent', attacker(9)), 'none')
  assert.equal(gradientUsed('ascent', { warnings: [] }), 'none')
  assert.equal(gradientUsed('oppose', attacker(0)), undefined)
})

test('the strongest attack counts as tried only with gradients, in time, and under the rule', () => {
  const runs = [run('ascent', { gradient: 'loss' }), run('margin', { gradient: 'loss' })]
  assert.deepEqual(strongestAttack(runs, false), { tried: true, objectives: ['loss'] })
  assert.match(reasonOf([run('oppose')]), /Add margin/)
  assert.match(reasonOf([run('oppose')], true), /private swarm/)
  const underFedAvg = run('margin', { method: 'FedAvg', gradient: 'margin' })
  assert.match(reasonOf([run('margin', { gradient: 'none' }), underFedAvg]), /gave no gradient/)
  assert.match(reasonOf([run('margin', { gradient: 'margin', isLate: true })]), /too late/)
  assert.match(reasonOf([run('margin', { outcome: 'failed' })]), /failed/)
})
