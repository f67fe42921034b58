import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { members } from '../../../src/cli/swarm/members.ts'
import { newIdentity } from '../../../src/peer/identity.ts'
import { exitCodeOf } from '../../../src/util/terminal/exit-codes.ts'
import { assertNobodyBlamed, type LocalPeer, LocalSwarm } from './local-swarm.ts'

/** Runs `medoid members` at a peer. Returns the output, or the exit code and the error. */
async function command({ data }: LocalPeer, ...words: string[]): Promise<string> {
  const lines: string[] = []
  const flags = { data, json: false, outsideProof: words.includes('--outside-proof') }
  const positional = words.filter((word) => !word.startsWith('--'))
  await members(positional, flags, (line) => lines.push(line)).catch((error: Error) =>
    lines.push(`exit ${exitCodeOf(error)}: ${error.message}`),
  )
  return lines.join('\n')
}

test('one operator can remove a proven equivocator, but no honest member', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const attack = { kind: parseAttack('equivocate'), colluders: [] }
  const [a, b, c, liar] = await swarm.gather({ n: 4 }, (i) => (i === 3 ? { attack } : {}))
  assert.ok(a && b && c && liar)
  const findWitness = () => [a, b, c].find(({ status }) => status.roster?.equivocators.includes(liar.id))
  await swarm.until(() => findWitness() && a.status.roster && b.status.roster)

  assert.match(await command(a, 'remove', 'somebody'), /^exit 2: .* is not a peer id/)
  assert.match(await command(a, 'add', c.id), /^exit 2: .* is a member already/)
  assert.match(await command(a, 'remove', c.id), /^exit 3: .* 0 of 3 members may attack/)
  const output = await command(a, 'remove', c.id, '--outside-proof')
  assert.match(output, /1 of 3 members want this; run the same command at 2 more/)
  assert.match(output, /^this change needs the votes of 3 members$/m)
  await swarm.until(() => b.status.roster?.proposals.length === 1)
  assert.match(await command(b), new RegExp(`1 of 3 members want: medoid members remove ${c.id}`))
  const id = /withdraw (\w+)/.exec(output)?.[1] ?? ''
  assert.match(await command(b, 'withdraw', id), /^exit 2/)
  assert.match(await command(a, 'withdraw', id), /^withdrawn/)
  await swarm.until(() => b.status.roster?.proposals.length === 0)

  assert.match(await command(findWitness() ?? a, 'remove', liar.id), /^decided/m)
  assert.equal(await swarm.outcomeOf(liar), 'DAEMON_REMOVED')
  await swarm.until(() => [a, b, c].every(({ status }) => status.swarm.n === 3 && status.swarm.f === 0))
  await swarm.learnTogether([a, b, c])
})

test('a new member gets the model file and the facts about the data long after the first step', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const withTable = async (age: number) => {
    const dataset = join(swarm.directory, `${age}.csv`)
    const rows = Array.from({ length: 100 }, (_, i) => `${age + (i % 20)},${i % 20 < 10 ? 'well' : 'ill'}`)
    await writeFile(dataset, ['age,outcome', ...rows].join('\n'))
    return { dataset, learner: undefined, backend: 'wasm' } as const
  }
  const [old, young] = [await withTable(60), await withTable(30)]
  const [founder] = await swarm.gather(
    {
      n: 1,
      f: 0,
      model: 'table:hidden=4',
      task: { data: 'own' },
      data: { kind: 'table', target: 'outcome' },
    },
    () => old,
  )
  assert.ok(founder)
  await swarm.until(() => founder.status.step > 20)
  const added = await swarm.start(founder.invitation, young)
  assert.match(await command(founder, 'add', added.id), /^decided/m)
  await swarm.learnTogether([founder, added])
  for (const name of ['first-model.onnx', 'data-facts.json'])
    assert.deepEqual(await readFile(join(added.data, name)), await readFile(join(founder.data, name)))
  assertNobodyBlamed(swarm.peers)
})

test('a vote to add a member names the replacement of one that is away', async (t) => {
  const swarm = await LocalSwarm.create(t)
  const [a, , , gone] = await swarm.gather({ n: 4 })
  assert.ok(a && gone)
  await swarm.until(() => a.status.roster && a.status.members.every(({ connected }) => connected))
  const [early, late] = [await newIdentity(), await newIdentity()]
  assert.doesNotMatch(await command(a, 'add', early.peer), /is away/)

  await gone.stop()
  await swarm.until(() => a.status.members.some(({ connected }) => !connected))
  const replace = new RegExp(`is away, .* medoid members replace ${gone.id} ${late.peer} --data `)
  assert.match(await command(a, 'add', late.peer), replace)
  assert.equal(a.status.roster?.command, 'medoid members')
})
