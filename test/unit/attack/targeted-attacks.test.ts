import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseAgreementRule } from '../../../src/agreement/rule.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { type AttackView, meanVector, roundingAggregate } from '../../../src/attack/vector-attack.ts'
import { parseRule } from '../../../src/gar/pipeline.ts'
import { vectorsOf } from '../gar/helpers.ts'
import { attackedRule } from './attacked-rule.ts'
import { gradients, sightOf } from './helpers.ts'

function forged(attack: string, view: AttackView): Float32Array {
  const forge = parseAttack(attack).forge?.()
  assert.ok(forge)
  return forge(view)
}

test('forge-coordinates changes the chosen coordinates of its own vector, counted from either end', () => {
  const view = sightOf(vectorsOf([[0, 0, 0, 0]]), { own: Float32Array.of(1, 3, 5, 7) })
  const expected = {
    '': [1, 3, 5, 2],
    ':at=1,count=2,value=-9': [1, -9, -9, 7],
    ':at=-3,value=0': [1, 0, 5, 7],
    ':count=3': [1, 2, 2, 2],
    ':at=99': [1, 3, 5, 2],
    ':at=-99': [2, 3, 5, 7],
    ':count=99': [2, 2, 2, 2],
  }
  for (const [parameters, vector] of Object.entries(expected))
    assert.deepEqual([...forged(`forge-coordinates${parameters}`, view)], vector, parameters)
  assert.deepEqual([...view.own], [1, 3, 5, 7])
})

test('bounded-backdoor deviates in its own direction, by the median honest distance', () => {
  // The honest mean is (1, 1), and the distances from it are 5, 10 and 15.
  const honest = vectorsOf([
    [6, 1],
    [11, 1],
    [-14, 1],
  ])
  const view = sightOf(honest, { own: Float32Array.of(301, 401) })
  assert.deepEqual([...forged('bounded-backdoor', view)], [7, 9])
  assert.deepEqual([...forged('bounded-backdoor:scale=0.5', view)], [4, 5])
})

test('a backdoor without a direction or without honest spread sends the honest mean', () => {
  const mean = Float32Array.of(1, 1)
  for (const attack of ['bounded-backdoor', 'edge-backdoor']) {
    assert.deepEqual(
      forged(
        attack,
        sightOf(
          vectorsOf([
            [0, 0],
            [2, 2],
          ]),
          { own: mean, colluding: [mean] },
        ),
      ),
      mean,
    )
    const own = Float32Array.of(5, 5)
    assert.deepEqual(forged(attack, sightOf([mean, mean], { own, colluding: [own] })), mean)
  }
})

test('the clamp stops a push on coordinates that no honest member moves, and edge-backdoor uses the others', () => {
  const [d, still] = [2000, 20]
  const honest = gradients(5, d).map((vector) => vector.fill(0, 0, still))
  const center = meanVector(honest)
  const own = Float32Array.from(center, (x, k) => x + (k < still ? 100 : 1))
  const resultOf = (rule: string, attack: string) => {
    const aggregate = roundingAggregate((vectors) => parseRule(rule).aggregate(vectors, 2))
    const sent = forged(attack, sightOf(honest, { own, colluding: [own, own], attackers: 2, aggregate }))
    const shifts = Array.from(aggregate([...honest, sent, sent]), (x, k) => x - (center[k] as number))
    const mean = (part: number[]) => part.reduce((sum, x) => sum + x, 0) / part.length
    return { still: mean(shifts.slice(0, still)), others: mean(shifts.slice(still)) }
  }
  const unclamped = resultOf('arc>caf', 'bounded-backdoor:scale=0.5')
  const bounded = resultOf('arc>caf>clamp', 'bounded-backdoor:scale=0.5')
  const edge = resultOf('arc>caf>clamp', 'edge-backdoor')
  const figures = JSON.stringify({ unclamped, bounded, edge })
  assert.ok(unclamped.still > 1, figures)
  assert.deepEqual([bounded.still, edge.still], [0, 0])
  assert.ok(edge.others > 0.1 && edge.others > 3 * bounded.others, figures)
})

test('in-noise deviates by z honest radii, after waiting behind noise of one radius', () => {
  const honest = vectorsOf([
    [6, 1],
    [11, 1],
    [-14, 1],
  ])
  const view = sightOf(honest, {
    colluding: vectorsOf([
      [301, 1],
      [301, 801],
    ]),
  })
  const forge = parseAttack('in-noise:z=0.5,wait=1').forge?.()
  const [x = 0, y = 0] = forge?.(view) ?? []
  assert.ok(Math.abs(Math.hypot(x - 1, y - 1) - 10) < 1e-4)
  assert.deepEqual(forge?.(view), Float32Array.of(4, 5))
})

test('in-noise chooses its z by trials on the rule, which leave the memory of history as it is', () => {
  const honest = gradients(5, 400)
  const goal = new Float32Array(400).fill(100, 0, 1)
  const aggregate = attackedRule(parseAgreementRule('history'), 2)
  const view = sightOf(honest, { colluding: [goal], attackers: 2, aggregate })
  const gainOf = (vector: Float32Array) => Number(aggregate([...honest, vector, vector])[0])
  const chosen = forged('in-noise', view)
  for (const z of [0.1, 3]) assert.ok(gainOf(chosen) > gainOf(forged(`in-noise:z=${z}`, view)))
  assert.deepEqual(forged('in-noise', view), chosen)
  const before = gainOf(chosen)
  const far = forged('in-noise:z=3', view)
  aggregate.remember?.([...honest, far, far])
  assert.notEqual(gainOf(chosen), before)
})
