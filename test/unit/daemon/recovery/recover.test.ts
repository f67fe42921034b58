/** The order in which a restarted member acts on its saved round, and on a downloaded model. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { learnWithRecovery, type RunFrom } from '../../../../src/daemon/recovery/recover.ts'
import { RecoveryRules } from '../../../../src/daemon/recovery/recovery-rules.ts'
import { keeping } from '../../../../src/daemon/recovery/state-transfer.ts'
import { VirtualClock } from '../../../../src/lab/simulator/virtual-clock.ts'
import type { Mesh } from '../../../../src/messaging/mesh.ts'
import type { Learner } from '../../../../src/model/learner.ts'
import { members, modelOf, savedStart } from './saved-start.ts'

interface Scene {
  /** The last round that the others have completed. */
  readonly completed: number
  /** What the protocol does in the saved round. */
  readonly replay?: (from: RunFrom) => Promise<void> | void
  /** The newest step in which the others have seen this member sign. */
  readonly shown?: number
}

/** Restarts a member that has saved and signed in round 5. Returns what it does until it trains undisturbed. */
async function restart({ completed, replay, shown = 5 }: Scene): Promise<string[]> {
  const virtual = new VirtualClock()
  const clock = virtual.forMember(0)
  const events: string[] = []
  const note = async (event: string) => void events.push(event)
  const end = new AbortController()
  const theirs = modelOf(completed)
  const state = { from: 1, shown, reached: completed + 1, completed: 0, isGreeted: true }
  const mesh = {
    ...{ self: 'self', members: members.map((peer) => ({ peer })), clock, advance() {} },
    async *presence() {
      yield new Set(members)
    },
  }
  const common = { steps: 20, window: 8 }
  const times = { deadlineMs: 1_000, readyTimeoutMs: 1_000 }
  const reports = learnWithRecovery({
    ...{ ...common, role: 'peer', handsOver: false, mesh: mesh as unknown as Mesh, signal: end.signal },
    ...{
      onModel() {},
      onReturn() {},
      onAdopt() {},
      onResume() {},
      onWait() {},
      onLearn() {},
      onMissing() {},
    },
    rules: new RecoveryRules(
      { ...common, ...times, self: 'self', members, f: 1, quorum: 3, entersInAnyStep: true },
      { floor: 5, modelStep: 4, resumable: { step: 5, since: 4 } },
    ),
    greeter: {
      states: new Map(members.slice(1).map((peer) => [peer, state])),
      completed: undefined,
      onChange() {},
      greetAll: (from, options) => void (options?.again || note(`hello ${from}`)),
    },
    resuming: {
      saved: savedStart(clock, { others: () => [theirs, theirs, theirs] }),
      discard: () => clock.sleep(10).then(() => note('discard')),
      reserve: (floor) => clock.sleep(10).then(() => note(`reserve ${floor}`)),
    },
    learner: { load: ([value]: Float32Array) => note(`load ${value}`) } as unknown as Learner,
    latestModel: () => modelOf(4),
    source: { latest: () => 0, adopt: () => assert.fail() },
    postponed: { fetchFrom() {}, pause() {}, sendersOf: () => [] },
    transfer: async () => keeping(theirs),
    saveTransferred: () => note('save'),
    async *run(_, from) {
      await note(from.start.reason)
      if (from.start.resumed) await replay?.(from)
      from.signal.throwIfAborted()
      end.abort('trains')
      yield* []
    },
  })
  await virtual.until(reports.next())
  return events
}

const download = (step: number) => [`load ${step}`, 'save']

test('a member with a saved round names its oldest stored round, and keeps its files', async () => {
  assert.deepEqual(await restart({ completed: 4 }), ['hello 4', 'saved'])
})

test("a replay that arrives at the others' model goes on", async () => {
  const replay: Scene['replay'] = ({ onReplayed }) => onReplayed(modelOf(5))
  assert.deepEqual(await restart({ completed: 5, replay }), ['hello 4', 'replayed'])
})

for (const [what, replay] of [
  ['arrives at another model', ({ onReplayed }: RunFrom) => onReplayed(modelOf(5, 9))],
  ['fails', ({ onDiverged }: RunFrom) => onDiverged()],
] as const)
  test(`after a replay that ${what}, a member discards its round, says that it skips, and saves a download`, async () => {
    assert.deepEqual(await restart({ completed: 5, replay }), [
      ...['hello 4', 'replayed', 'discard', 'hello 6'],
      ...[...download(5), 'downloaded'],
    ])
  })

test('a member that has signed beyond its floor discards its round, and reserves what it skips before it says so', async () => {
  const events = await restart({ completed: 7, shown: 6 })
  assert.deepEqual(events, ['hello 4', 'discard', 'reserve 7', 'hello 8', ...download(7), 'downloaded'])
})
