import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  chooseModel,
  type StartOptions,
  type StartRequest,
} from '../../../../src/daemon/recovery/choose-model.ts'
import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import {
  keeping,
  type Resumption,
  type StateTransfer,
} from '../../../../src/daemon/recovery/state-transfer.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import { modelOf, type SavedScene, savedStart } from './saved-start.ts'

const { signal } = new AbortController()
const own = modelOf(4)

/** A member with the model of round 4 may take part from round 5 on. */
async function choose(options: Partial<StartOptions>, changes: Partial<StartRequest> = {}, model = own) {
  const fetchedFrom: number[] = []
  const request: StartRequest = {
    entry: { earliest: 5, yielded: 0, enter() {}, signal },
    hasMissedRound: false,
    areManySkippingTo: () => false,
    fetchUpdatesFrom: (step) => fetchedFrom.push(step),
    isPatient: () => true,
    onMissing() {},
    signal,
    ...changes,
  }
  const start = await chooseModel(model, request, { steps: 20, transfer: () => assert.fail(), ...options })
  return start && { ...start, fetchedFrom }
}

function resume(
  others: SavedScene['others'] | readonly (StepModel | undefined)[],
  scene: Partial<SavedScene> = {},
  steps = 20,
) {
  const virtual = new VirtualClock()
  const saved = savedStart(virtual.forMember(0), {
    ...scene,
    others: typeof others === 'function' ? others : () => others,
  })
  return virtual.until(choose({ steps }, { saved }))
}

const all = (model: StepModel) => [model, model, model]
const giving =
  (model: StepModel, more: Partial<Resumption> = {}): StateTransfer =>
  async () => ({ ...keeping(model), ...more })

test('a member whose model the others hold goes on in its saved round', async () => {
  const { reason, step, model, fetchedFrom, isBehind } = (await resume(all(own))) ?? assert.fail()
  assert.deepEqual([reason, step, model, fetchedFrom, isBehind], ['saved', 5, own, [5], false])
})

test('a saved round is refused if f + 1 others hold another model of its step, but not for a single liar', async () => {
  assert.equal(await resume(all(modelOf(4, 9))), undefined)
  assert.equal((await resume([modelOf(4, 9), own, own]))?.reason, 'saved')
  assert.equal((await resume([modelOf(19), own, own]))?.reason, 'saved')
})

test('where models differ by design, a member goes on whatever their digests, but replays nothing', async () => {
  const scene = { areModelsEqual: false, hasUpdate: true }
  for (const step of [4, 5]) {
    const start = await resume(all(modelOf(step, 9)), scene)
    assert.deepEqual([start?.reason, start?.expected], ['saved', undefined])
  }
  assert.equal(await resume(all(modelOf(6)), scene), undefined)
})

test("a member replays the rounds that it has missed, and must arrive at the others' model", async () => {
  const { reason, resumed, expected } = (await resume(all(modelOf(6)))) ?? assert.fail()
  assert.deepEqual([reason, resumed?.missedUntil], ['replayed', 6])
  assert.deepEqual({ step: expected?.step, digest: expected?.digest }, await attestationOf(modelOf(6)))
})

test('with its update, a member takes a round that the others have just ended, and checks the result', async () => {
  const start = await resume(all(modelOf(5)), { hasUpdate: true })
  assert.deepEqual([start?.reason, start?.expected?.step], ['saved', 5])
  assert.equal((await resume(all(modelOf(5))))?.reason, 'replayed')
})

test('a member does not replay too many rounds, nor towards a model that too few attest, nor the last round', async () => {
  assert.equal(await resume(all(modelOf(7))), undefined)
  assert.equal(await resume([1, 2, 3].map((value) => modelOf(6, value))), undefined)
  assert.equal(await resume(all(modelOf(6)), {}, 6), undefined)
})

test('the final model is not expected, because the closing agreement has changed it', async () => {
  const start = await resume(all(modelOf(5)), { hasUpdate: true }, 5)
  assert.deepEqual([start?.reason, start?.expected], ['saved', undefined])
})

test('a member decides on its saved round only once a quorum has answered, and gives the rest a grace period', async () => {
  const ahead = modelOf(9)
  assert.equal(await resume((ms) => (ms < 60_000 ? [ahead] : all(ahead))), undefined)
  assert.equal(await resume((ms) => [own, ahead, ms < 1_000 ? undefined : ahead]), undefined)
  assert.equal((await resume([own, own, undefined]))?.reason, 'saved')
})

test('without a saved round, the reason says what the state transfer has brought', async () => {
  const reasonOf = async (transfer: StateTransfer) => {
    const start = await choose({ transfer, chooseRound: async () => 8 })
    return [start?.reason, start?.fetchedFrom]
  }
  assert.deepEqual(await reasonOf(giving(modelOf(7))), ['downloaded', [8]])
  assert.deepEqual(await reasonOf(giving(modelOf(7), { isOutdated: true })), ['estimated', [8]])
  assert.deepEqual(await reasonOf(giving(modelOf(6))), ['estimated', [8, 1]])
  const start = await choose({ transfer: giving(own) })
  assert.deepEqual([start?.reason, start?.isBehind, start?.isTransferred], ['saved', false, false])
})

test('a member keeps its final model, and no model counts as final before the protocol has ended', async () => {
  const entry = { earliest: 23, yielded: 0, enter() {}, signal }
  const transfer = giving(modelOf(20, 9))
  assert.deepEqual((await choose({ transfer }, { entry }, modelOf(20)))?.model, modelOf(19, 20))
  assert.deepEqual((await choose({ transfer }, { entry }))?.model, modelOf(19, 9))
})

test('a member that exchanges models does not train for a step that has ended during its transfer', async () => {
  const start = await choose({ transfer: giving(modelOf(6)), exchangesModels: true })
  assert.deepEqual([start?.step, start?.isBehind], [7, true])
})

test('a member lets one round pass that would split the swarm, and no second one', async () => {
  const claims = [{ peer: 'a', step: 5, digest: 'a' }]
  const options = { transfer: giving(own, { claims }), chooseRound: async () => 6 }
  const after = (yielded: number) => choose(options, { entry: { earliest: 6, yielded, enter() {}, signal } })
  assert.deepEqual([await after(0), (await after(1))?.step], [undefined, 6])
})

/** The others are in round 6, and complete another one during each download that fails. */
function rejoinAfter(failures: number) {
  let failed = 0
  const transfer: StateTransfer = async (own, { wantedStep, mayAskAgain, isPatient }) => {
    assert.equal(isPatient(), false)
    if (failed === failures || !mayAskAgain) return keeping(modelOf(wantedStep))
    failed += 1
    return { ...keeping(own), isSuperseded: true }
  }
  return choose({ transfer, chooseRound: async () => 6 + failed })
}

test('a member whose download the others have overtaken enters a later round, with the model of that round', async () => {
  const { step, model, fetchedFrom } = (await rejoinAfter(1)) ?? assert.fail()
  assert.deepEqual({ step, model, fetchedFrom }, { step: 7, model: modelOf(6), fetchedFrom: [6, 7] })
})

test('an attacker that withholds every attested model makes a member choose at most three rounds', async () => {
  assert.deepEqual((await rejoinAfter(50))?.fetchedFrom, [6, 7, 8])
})
