/** Attackers can delay the closings of honest members. That must not make a round look stalled, and admit late updates. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Progress } from '../../../../../src/agreement/step-report.ts'
import { uniform } from '../../../../../src/lab/simulator/links.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import type { Mesh, Milliseconds, PeerId } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { attacker, firstFrom, type Round, roundsOf, runCommitted, sendClosing } from './committed-swarm.ts'

/** A round has two pieces of work. */
const trainsFor = (ms: Milliseconds) => uniform(ms / 2, ms / 2 + 1)

/** Sends a closing that lists nobody, so that each commitment needs the closings of all honest members. */
const closeEmpty = (round: Round) => sendClosing(round, new Map())

async function sendAfterReading({ mesh, step, update, others, send }: Round): Promise<void> {
  await firstFrom(mesh, others, 'update', step)
  await send('update', update)
}

/** Returns a mesh from which `peer` disconnects when `leaves` resolves. */
function losing(mesh: Mesh, peer: PeerId, leaves: Promise<void>): Mesh {
  const all = mesh.members.map((member) => member.peer)
  let hasLeft = false
  const left = leaves.then(() => {
    hasLeft = true
  })
  return wrapMesh(mesh, {
    async *presence() {
      if (!hasLeft) yield new Set(all)
      await left
      yield new Set(all.filter((one) => one !== peer))
    },
  })
}

test('an attacker that holds up two members does not get a late update past the third', async () => {
  const [first, second, last] = [memberName(0, 4), memberName(1, 4), memberName(3, 4)]
  const release = Promise.withResolvers<void>()
  const holding = attacker(
    async (round) => {
      if (round.step === 1) {
        await round.send('commit', round.commitment)
        await closeEmpty(round)
        return round.send('update', round.update)
      }
      // The first member has closed at once, and the second does so now. The third waits until its deadline.
      await round.mesh.clock.sleep(12_400)
      release.resolve()
      await closeEmpty(round)
      await sendAfterReading(round)
    },
    { closes: true },
  )
  const leaves = new Map([
    [first, Promise.resolve()],
    [second, release.promise],
  ])
  const { reports } = await runCommitted(
    {
      ...{ n: 4, f: 1, steps: 2, attackers: new Map([[3, holding]]), workMs: () => trainsFor(2000) },
      honestMesh: (mesh) => losing(mesh, last, leaves.get(mesh.self) ?? new Promise(() => {})),
    },
    'auto',
  )
  const rounds = roundsOf(reports).filter(({ step }) => step === 2)
  assert.deepEqual(
    rounds.map(({ round }) => round.missing),
    [[last], [last], [last]],
  )
})

test('nor do attackers that hold up the closing of a slow member', async () => {
  const last = memberName(6, 7)
  const punctual = attacker(
    async (round) => {
      await round.send('commit', round.commitment)
      await closeEmpty(round)
      await round.send('update', round.update)
    },
    { closes: true },
  )
  const late = attacker((round) => closeEmpty(round).then(() => sendAfterReading(round)), { closes: true })
  const attackers = new Map([
    [5, punctual],
    [6, late],
  ])
  const { reports } = await runCommitted(
    { n: 7, f: 2, steps: 1, attackers, workMs: (member) => trainsFor(member === 4 ? 9500 : 1) },
    'auto',
  )
  assert.deepEqual(
    roundsOf(reports).map(({ round }) => round.missing),
    Array.from({ length: 5 }, () => [last]),
  )
})

test('a member that lacks closings names those that have not closed', async () => {
  const tardy = attacker(
    async (round) => {
      await round.send('commit', round.commitment)
      await round.mesh.clock.sleep(5000)
      await closeEmpty(round)
      await round.send('update', round.update)
    },
    { closes: true },
  )
  const stalls = new Set<string>()
  const onProgress = ({ stalled, waitingFor }: Progress) => void (stalled && stalls.add(`${waitingFor}`))
  await runCommitted({
    ...{ n: 4, f: 1, steps: 1, honestOptions: { onProgress } },
    attackers: new Map([2, 3].map((member) => [member, tardy])),
  })
  assert.equal([...stalls][0], `${memberName(2, 4)},${memberName(3, 4)}`)
})
