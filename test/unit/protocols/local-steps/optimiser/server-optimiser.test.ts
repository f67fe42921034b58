/** The arithmetic of the server optimisers, in whole runs. test/recovery/optimiser-state.test.ts has the restarts. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { combineBuffersApart } from '../../../../../src/agreement/combine-buffers.ts'
import { combineOnThisThread } from '../../../../../src/agreement/rule.ts'
import { blockMemory } from '../../../../../src/gar/kernels/block-memory.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import { quadraticLearner } from '../../../../../src/model/quadratic-learner.ts'
import { nesterovBlock } from '../../../../../src/protocols/local-steps/optimiser/optimiser-passes.ts'
import { parseServerOptimiser } from '../../../../../src/protocols/parse-optimiser.ts'
import type { RunOptions } from '../../../../../src/protocols/protocol.ts'
import { parseProtocol } from '../../../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { planOf, runProtocol, trafficIn } from '../../protocol-swarm.ts'

const protocol = 'local-steps:local=1'
const center = Float32Array.of(1, -0.02, 300)
const dimension = center.length

/** Returns the last member's model after each round. Training takes every member half of the way to `center`. */
async function modelsOf(
  optimiser: string,
  steps: number,
  { n = 4, f = 1, ...options }: Partial<RunOptions> = {},
) {
  const { reports } = await runProtocol({
    ...{ protocol, n, f, steps, dimension, rule: 'lenient>clamp' },
    options: { serverOptimiser: parseServerOptimiser(optimiser), ...options },
    honestLearner: () => quadraticLearner({ center, schedule: { kind: 'constant', rate: 0.5 } }),
  })
  return (reports.at(-1) ?? []).map(({ parameters }) => [...(parameters ?? assert.fail())])
}

function assertClose(actual: readonly number[][], expected: readonly number[][]): void {
  const wanted = expected.flat()
  assert.equal(actual.length, expected.length)
  for (const [i, value] of actual.flat().entries())
    assert.ok(Math.abs(value / Number(wanted[i]) - 1) < 1e-5, `value ${i} is ${value}, not ${wanted[i]}`)
}

/** The formulas of src/protocols/local-steps/README.md. */
function nesterovByHand(momentum: number, rounds: number): number[][] {
  let [w, a] = [0, 0]
  return Array.from({ length: rounds }, (_, t) => {
    const rate = Math.min(1, (rounds - t) / (0.3 * rounds))
    const beta = Math.min(momentum * Math.min(1, Math.max(0, (rounds - 2 - t) / (0.3 * rounds))), t / (t + 3))
    const next = w - rate * 0.5 * (w - 1)
    w = next + beta * (next - a)
    a = next
    return Array.from(center, (x) => x * w)
  })
}

const swarms: Record<string, Partial<RunOptions>> = {
  'with f = 1': {},
  'with f = 0': { n: 2, f: 0 },
  'at a member that is alone': { n: 1, f: 0 },
  'at an evaluator': { n: 5, evaluators: new Set([memberName(4)]) },
}

/** `aggregate_fit` of `FedAdam(eta=0.01, tau=1e-3)` in Flower 1.42.0, with the same training. */
const flowerModels = [
  [0.007279018, -0.003712299, 0.007424103],
  [0.01572264, -0.008481995, 0.01598901],
  [0.02468958, -0.01357164, 0.02506521],
  [0.03395111, -0.01852408, 0.03443055],
  [0.043398, -0.02294697, 0.04398035],
  [0.05296899, -0.02649497, 0.05365688],
]

for (const [name, swarm] of Object.entries(swarms)) {
  test(`Nesterov momentum follows its formulas ${name}`, async () =>
    assertClose(await modelsOf('nesterov', 20, swarm), nesterovByHand(0.3, 20)))

  test(`FedAdam gives the models of Flower ${name}`, async () =>
    assertClose(await modelsOf('adam', 6, swarm), flowerModels))
}

test('with momentum=0, only the rate falls', async () =>
  assertClose(await modelsOf('nesterov:momentum=0', 10), nesterovByHand(0, 10)))

test('Nesterov momentum changes no bit of a run of up to three rounds, or without momentum and decay', async () => {
  for (const steps of [1, 2, 3])
    assert.deepEqual(await modelsOf('nesterov', steps), await modelsOf('none', steps))
  assert.deepEqual(await modelsOf('nesterov:momentum=0,decay=0', 8), await modelsOf('none', 8))
})

test('a step of Nesterov momentum has the same bits with and without SIMD', () => {
  const memory = blockMemory()
  assert.ok(memory.simd?.nesterovStep, 'run npm run build')
  const [withSimd, without] = [memory.simd, undefined].map((simd) => {
    const random = seededRandom(1)
    const rowOf = (row: number) => {
      const values = memory.row(row, 1003)
      for (const k of values.keys()) values[k] = random.normal() * 10 ** (10 - (k % 54))
      return values
    }
    const [start, model, lead] = [rowOf(0), rowOf(1), rowOf(2)]
    nesterovBlock({ start, model, state: [lead], nextState: [lead] }, { rate: 0.7, beta: 0.6 }, simd)
    return [start, model, lead].map((values) => values.slice())
  })
  assert.deepEqual(withSimd, without)
})

test('a continued run warms up and decays within its own rounds', async () => {
  const continued = { firstStep: 31, isBehind: false, optimisedRounds: { after: 30, last: 40 } }
  assertClose(await modelsOf('nesterov', 40, continued), nesterovByHand(0.3, 10))
})

test('buffers get no optimiser', async () => {
  const options = { buffers: 1, combine: combineBuffersApart(combineOnThisThread, { dimension, buffers: 1 }) }
  const columnOf = async (optimiser: string, k: number) =>
    (await modelsOf(optimiser, 8, options)).map((model) => model[k])
  for (const optimiser of ['nesterov', 'adam']) {
    assert.deepEqual(await columnOf(optimiser, 2), await columnOf('none', 2))
    assert.notDeepEqual(await columnOf(optimiser, 1), await columnOf('none', 1))
  }
})

test('the predicted cost of a round includes what the optimiser sends', async () => {
  for (const optimiser of ['nesterov', 'adam']) {
    const options = { serverOptimiser: parseServerOptimiser(optimiser) }
    const swarm = { protocol, n: 4, f: 1, steps: 4, options }
    const { trace, protocol: parsed } = await runProtocol(swarm)
    assert.deepEqual(trafficIn(trace, 3), parsed.cost({ ...planOf(swarm), ...options }, 3))
  }
})

test('a bad value is refused with what is allowed', () => {
  const refusals = {
    sgd: /Choose none, nesterov or adam/,
    'nesterov:momentum=1': /momentum is "1". Use a number from 0 to 0.99/,
    'nesterov:rate=1': /one of these names: momentum, decay/,
    'adam:epsilon=0': /epsilon is "0"/,
    'adam:rate=1,rate=2': /twice/,
    'none:momentum=0': /takes no parameters/,
  }
  for (const [text, message] of Object.entries(refusals))
    assert.throws(() => parseServerOptimiser(text), { code: 'AGREEMENT_BAD_OPTIMISER', message })
})

test('another protocol refuses an optimiser', () => {
  const plan = {
    ...planOf({ protocol, n: 4, f: 1, steps: 1 }),
    serverOptimiser: parseServerOptimiser('adam'),
  }
  const { standing, sentence } = parseProtocol('learn').assess(plan)
  assert.equal(standing, 'impossible')
  assert.match(sentence, /^AGREEMENT_NO_OPTIMISER/)
})

test('the guarantee bounds the result of the rule, and no longer the model', () => {
  const plan = planOf({ protocol, n: 4, f: 1, steps: 1, rule: 'lenient>clamp' })
  const sentenceOf = (optimiser: string) =>
    parseProtocol(protocol).assess({ ...plan, serverOptimiser: parseServerOptimiser(optimiser) }).sentence
  assert.match(sentenceOf('none'), /each coordinate of an honest model provably stays/)
  assert.match(sentenceOf('nesterov'), /of the rule's result provably stays .* can move the model beyond/)
})
