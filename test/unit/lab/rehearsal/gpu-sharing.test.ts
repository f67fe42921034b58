import assert from 'node:assert/strict'
import { test } from 'node:test'
import { shareGpus } from '../../../../src/lab/rehearsal/gpu-sharing.ts'
import type { GraphicsCard } from '../../../../src/model/engines/graphics-cards.ts'

const gpu = (number: number, name = 'H200'): GraphicsCard => ({ name, number, engines: ['cuda'] })
const excluded = (number: number): GraphicsCard => ({ ...gpu(number), obstacle: 'excluded' })

function lists(members: number, cards: readonly GraphicsCard[], CUDA_VISIBLE_DEVICES?: string) {
  const variablesOf = shareGpus(members, { CUDA_VISIBLE_DEVICES }, cards)
  return Array.from({ length: members }, (_, i) => variablesOf(i + 1).CUDA_VISIBLE_DEVICES)
}

test('members begin at different GPUs, and each still sees all', () => {
  assert.deepEqual(lists(3, [gpu(0), gpu(1)]), ['0,1', '1,0', '0,1'])
  assert.deepEqual(lists(2, [gpu(0), gpu(1), gpu(2), gpu(3)]), ['0,1,2,3', '2,3,0,1'])
})

test("members get only the GPUs that the user's list makes visible", () => {
  assert.deepEqual(lists(2, [gpu(2), gpu(0), excluded(1)], '2,0,7,1'), ['2,0', '0,2'])
  assert.deepEqual(lists(2, [gpu(0)], 'MIG-a,MIG-b'), ['MIG-a,MIG-b', 'MIG-b,MIG-a'])
  assert.deepEqual(lists(2, [excluded(0), excluded(1)], ''), [undefined, undefined])
  assert.deepEqual(lists(2, [], '-1,0'), [undefined, undefined])
})

test('GPUs of different models are shared only if the user lists them', () => {
  const cards = [gpu(0, 'T400'), gpu(1)]
  assert.deepEqual(lists(2, cards), [undefined, undefined])
  assert.deepEqual(lists(2, cards, '0,1'), ['0,1', '1,0'])
})
