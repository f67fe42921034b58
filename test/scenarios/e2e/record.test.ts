/** Five named members, one restarted and one removed for equivocation. `medoid verify` gets only two of their files. */

import assert from 'node:assert/strict'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { members } from '../../../src/cli/swarm/members.ts'
import { sha256, toHex } from '../../../src/util/digest.ts'
import { rosterIn } from '../../harness/recorded-roster.ts'
import { MedoidProcess, readReport, startSwarm, temporaryDirectory, waitForStatus } from './daemons.ts'

const script = fileURLToPath(new URL('paced-script.ts', import.meta.url))
const names = ['Aarau', 'Basel', 'Chur', 'Davos', 'Eve']

test('verify accepts the model, names the signers and proves the fault; it refuses every change', async (t) => {
  // From round 4 on, each script waits for the file `go`.
  const flags = names.map((name, i) => [
    ...['--name', name, '--no-page', '--no-baseline', '--threads', '1'],
    ...['--trainer', `"${process.execPath}" "${script}" ${100 * (i + 1)} 0 0 0 go`],
    ...(name === 'Aarau' ? ['--sign-script', script] : name === 'Eve' ? ['--attack', 'equivocate'] : []),
  ])
  const swarm = await startSwarm(5, ['training.steps=20'], flags)
  const [aarau = '', basel = '', chur = '', davos = '', eve = ''] = swarm.data
  const { peer: liar } = await waitForStatus(eve, () => true)
  await waitForStatus(aarau, ({ step, roster }) => step === 3 && roster?.equivocators.includes(liar) === true)
  const advice = new RegExp(`^FINDING_ATTACKER: The member Eve .* members remove ${liar} --data `)
  await waitForStatus(aarau, ({ warnings = [] }) => warnings.some(({ message }) => advice.test(message)))
  // The checks below need round 3 at each member, and a change of the roster can interrupt a round.
  for (const data of [basel, chur, davos]) await waitForStatus(data, ({ step }) => step === 3)
  await members(['remove', 'Eve'], { data: aarau, json: false, outsideProof: false }, () => {})
  await waitForStatus(basel, ({ members }) => members.length === 4)
  while (!/"rounds":\[\[1,3\]\]/.test(await readFile(join(basel, 'journal.json'), 'utf8')))
    await setTimeout(50)
  swarm.peers[1]?.kill('SIGKILL')
  await swarm.peers[1]?.ended()
  const running = swarm.peers.slice(0, 4).with(1, swarm.restart(1))
  await waitForStatus(basel, ({ phase }) => phase === 'ready' || phase === 'learning')
  for (const data of swarm.data) await writeFile(join(data, 'go'), '')
  for (const peer of running) await peer.succeeds()
  const {
    formerMembers: [former] = [],
    swarm: { id },
  } = await readReport(chur)
  assert.deepEqual([former?.peer, former?.history?.recent.length], [liar, 3])
  assert.match(running[0]?.output ?? '', /record .*record.json: 4 vouch for this model/)

  const auditor = await temporaryDirectory()
  await copyFile(join(basel, 'record.json'), join(auditor, 'record.json'))
  await copyFile(join(davos, 'model.safetensors'), join(auditor, 'model.safetensors'))
  const verify = (...words: string[]) => new MedoidProcess(auditor, 'verify', ...words)
  const roster = rosterIn(join(auditor, 'record.json'))
  const accepted = verify('record.json', 'model.safetensors', '--swarm-id', id, '--roster', roster)
  await accepted.succeeds()
  t.diagnostic(accepted.output)
  assert.match(
    accepted.output,
    /Members Aarau, Basel, Chur, Davos, Eve, with f = 1.\n {2}Then Aarau, Basel, Chur, Davos,/,
  )
  assert.match(
    accepted.output,
    /Eve equivocated: [\s\S]*signed by Aarau, Basel, Chur, Davos \(4 of 4, more than f = 1\).\nObserved/,
  )
  assert.match(accepted.output, /Chur +300 +20 +\d+ +0\.\d+ +1-20\n/)
  assert.match(accepted.output, new RegExp(`Aarau .* ${toHex(sha256(await readFile(script)))}\n`))
  await verify(join(chur, 'record.json'), '--card', 'card.md').succeeds()
  assert.match(await readFile(join(auditor, 'card.md'), 'utf8'), /\| loss \| 7 \|[\s\S]*Eve equivocated/)

  const record = JSON.parse(await readFile(join(auditor, 'record.json'), 'utf8'))
  const { peer: restarted } = await readReport(basel)
  const own = record.envelopes.find(({ signatures }: typeof record) => signatures[0].keyid === restarted)
  const statement = JSON.parse(atob(own.payload))
  const file = await readFile(join(basel, 'model.safetensors'))
  assert.equal(statement.subject[0].digest.sha256, toHex(sha256(file)))
  const seen = (id: string) => statement.predicate.members.find(({ peer = '' }) => peer === id)
  assert.deepEqual([seen(liar).name, seen(restarted).rounds[0][0]], ['Eve', 1], 'a restart keeps the journal')

  const model = await readFile(join(auditor, 'model.safetensors'))
  model.writeUInt8(model.readUInt8(model.length - 4) ^ 1, model.length - 4)
  await writeFile(join(auditor, 'changed.safetensors'), model)
  await writeFile(join(auditor, 'few.json'), JSON.stringify({ ...record, envelopes: [own] }))
  own.payload = btoa(atob(own.payload).replace('"step":20', '"step":21'))
  await writeFile(join(auditor, 'changed.json'), JSON.stringify(record))
  for (const [code, ...files] of [
    ['RECORD_OTHER_MODEL', 'record.json', 'changed.safetensors'],
    ['RECORD_CHANGED', 'changed.json', 'model.safetensors'],
    ['RECORD_NOT_ACCEPTED', 'record.json', 'model.safetensors'],
    ['RECORD_TOO_FEW', 'few.json', 'model.safetensors'],
  ]) {
    const refused = verify(...files)
    assert.deepEqual([await refused.ended(), refused.errors.split(':')[0]], [1, code])
  }
})
