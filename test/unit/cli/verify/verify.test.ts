import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type VerifyFlags, verifyRecord } from '../../../../src/cli/verify/verify.ts'
import { signEnvelope } from '../../../../src/gossip/announcement.ts'
import { modelShape, writeModel } from '../../../../src/model/files/model-file.ts'
import { createSigner, type Identity, newIdentity } from '../../../../src/peer/identity.ts'
import { changeBytes, type RosterChange } from '../../../../src/peer/membership/roster-change.ts'
import type { RecordFindings } from '../../../../src/results/record/check-record.ts'
import type { RunSummary } from '../../../../src/results/record/lineage.ts'
import type { Observation, Statement } from '../../../../src/results/record/statement.ts'
import { digestOfMeaning, openWeightFile } from '../../../../src/results/record/weights.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { fromHex, sha256, toHex } from '../../../../src/util/digest.ts'
import { sealedBy, signedRun } from '../../results/record/signed-run.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-verify-'))
after(() => rm(directory, { recursive: true }))
const [file, model, card] = ['record.json', 'model.safetensors', 'card.md'].map((name) =>
  join(directory, name),
) as [string, string, string]
await writeModel(model, modelShape(2), Float32Array.of(1, 2), {})
const weights = await (await openWeightFile(model)).digest()
const other = 'f'.repeat(64)

const run = await signedRun(4)
const [liar, a, b, c] = run.members as [Identity, Identity, Identity, Identity]
const aboutA: Observation = {
  peer: a.peer,
  name: 'Aarau',
  size: 50,
  rounds: [[1, 10]],
  trained: 10,
  ignored: 0,
  faults: {},
}
const honest = [a, b, c].map((one) => sealedBy(one, run.statement(weights, { members: [aboutA] })))

/** Returns what is printed, also if a reservation then makes the command fail. */
async function verify(envelopes: unknown[], flags: object = {}, id = run.id): Promise<string> {
  await writeFile(file, JSON.stringify({ ...id, envelopes }))
  const lines: string[] = []
  await verifyRecord(file, model, { json: false, roster: id.roster, ...flags } as VerifyFlags, (line) =>
    lines.push(line),
  ).catch((error) => {
    const hasReservation = /^Consistent|"isAccepted":false/m.test(lines.join('\n'))
    if (!(hasReservation && error.code === 'RECORD_NOT_ACCEPTED')) throw error
  })
  return lines.join('\n')
}
const unpinned = { roster: undefined }
const findingsOf = async (envelopes: unknown[]): Promise<RecordFindings> =>
  JSON.parse(await verify(envelopes, { json: true }))
const memberA = ({ members }: RecordFindings) => members.find(({ peer }) => peer === a.peer) ?? assert.fail()

test('a lying founder cannot spoil the record, wherever its statement stands', async () => {
  const invented = await signedRun(4, {}, liar)
  const forged = { ...run.swarm, signature: invented.roster.signature }
  const overlapping: Observation = {
    ...aboutA,
    rounds: [
      [11, 20],
      [11, 20],
    ],
  }
  const lies = [
    [null, true],
    [{ ...run.statement(weights), subject: [] }, true],
    [invented.statement(weights), true],
    [run.statement(weights, { members: [overlapping] }), true],
    [run.statement(other, { swarm: forged }), false],
    [run.statement(other, { changes: [{ change: { out: a.peer, after: [] }, signatures: [] }] }), false],
  ] as const
  for (const [lie, isSetAside] of lies) {
    const found = await findingsOf([sealedBy(liar, lie), ...honest])
    assert.deepEqual(found.setAside, isSetAside ? [liar.peer] : [])
    assert.deepEqual(found.models[0]?.vouchers, [a.peer, b.peer, c.peer].sort())
    assert.deepEqual([found.f, found.rosters.length, memberA(found).observed.rounds], [1, 1, [[1, 10]]])
  }
})

test("a liar's observations change no figure and no name, and its accusations prove nothing", async () => {
  const announced = (signer: Identity, payload: string, step = 3) => {
    const tag = { step, phase: 'gradient', kind: 'update', round: 0 }
    const envelope = {
      rosterDigest: fromHex(run.id.roster),
      from: a.peer,
      tag,
      digest: sha256(payload),
      byteLength: 1,
    }
    return Buffer.from(signEnvelope(envelope, createSigner(signer.key))).toString('base64')
  }
  const accusing = (later: string) => {
    const equivocation = { after: [], first: announced(a, 'x'), later }
    const lie: Observation = {
      ...aboutA,
      name: 'Evil',
      size: 1,
      rounds: [[11, 99]],
      ignored: 9,
      faults: { MESH_EQUIVOCATION: 1 },
      equivocation,
    }
    return [sealedBy(liar, run.statement(weights, { members: [lie, lie], step: 99 })), ...honest]
  }
  for (const later of [announced(a, 'x'), announced(a, 'y', 4), announced(liar, 'y'), 'AAAA']) {
    const found = await findingsOf(accusing(later))
    const { name, equivocation, observed } = memberA(found)
    assert.deepEqual(
      [found.step, name, equivocation, observed.size, observed.ignored, observed.rounds],
      [10, 'Aarau', undefined, 50, 0, [[1, 10]]],
    )
  }
  assert.match(
    await verify(accusing('AAAA')),
    /not proven\n[\s\S]*Aarau is accused of MESH_EQUIVOCATION by \w+ \(not more than f\)/,
  )
  assert.match(await verify(accusing(announced(a, 'y'))), /Aarau equivocated: .* round 3 [\s\S]*not proven/)
})

test('strangers, removed members and repeated statements add no voucher', async () => {
  const alone = sealedBy(liar, run.statement(weights))
  const stranger = sealedBy(await newIdentity(), run.statement(weights))
  await assert.rejects(verify([alone, stranger]), { code: 'RECORD_TOO_FEW' })
  await assert.rejects(verify([alone, alone]), { code: 'RECORD_CHANGED' })
  const change = { out: liar.peer, in: (await newIdentity()).peer, after: [] }
  const vote = ({ peer, key }: Identity): [string, string] => [
    peer,
    Buffer.from(createSigner(key)(changeBytes(run.roster.roster.run, change))).toString('base64'),
  ]
  const knowing = sealedBy(
    a,
    run.statement(weights, { changes: [{ change, signatures: [a, b, c].map(vote) }] }),
  )
  await assert.rejects(verify([alone, knowing]), { code: 'RECORD_TOO_FEW' })
})

test('no statement changes the members of a protocol whose roster is fixed', async () => {
  const fixed = await signedRun(4, { agreement: { protocol: 'btard' } })
  const change = { out: fixed.peers[0], after: [] }
  const bytes = changeBytes(fixed.roster.roster.run, change)
  const signatures = fixed.members.map(({ peer, key }): [string, string] => [
    peer,
    Buffer.from(createSigner(key)(bytes)).toString('base64'),
  ])
  const statement = fixed.statement(weights, { changes: [{ change, signatures }] })
  const envelopes = fixed.members.map((one) => sealedBy(one, statement))
  assert.match(await verify(envelopes, {}, fixed.id), /\(4 of 4, more than f = 1\)/)
})

test('a pin refuses a swarm or a roster that the founder has invented', async () => {
  const sybils = await signedRun(4, {}, liar)
  const envelopes = sybils.members.map((one) => sealedBy(one, sybils.statement(weights)))
  assert.match(
    await verify(envelopes, { ...unpinned, swarmId: run.id.swarm }, sybils.id),
    /Anybody can found[\s\S]*\nConsistent, signers not checked: 4 keys/,
  )
  await assert.rejects(verify(envelopes, { roster: run.id.roster }, sybils.id), { code: 'RECORD_OTHER_RUN' })
  await assert.rejects(verify(envelopes, { roster: run.id.roster }), { code: 'RECORD_CHANGED' })
  await assert.rejects(verify(honest, { swarmId: other }), { code: 'RECORD_OTHER_RUN' })
  assert.doesNotMatch(await verify(honest, { roster: run.id.roster }), /Anybody can found/)
  const listed = await signedRun(4, { membership: { policy: 'listed', peers: run.peers } }, liar)
  const unlisted = listed.members.map((one) => sealedBy(one, listed.statement(weights)))
  await assert.rejects(verify(unlisted, {}, listed.id), { code: 'RECORD_CHANGED' })
})

test('members vouch for a model that is near their own', async () => {
  const saved = sealedBy(a, run.statement(weights))
  await assert.rejects(verify([saved, sealedBy(b, run.statement(other))]), { code: 'RECORD_TOO_FEW' })
  const near = sealedBy(b, run.statement(other, { near: [{ weights, distance: 1e-5 }] }))
  assert.match(
    await verify([saved, near]),
    /close to their own, within 0.001 %[\s\S]*Accepted as near: 2 members/,
  )
  const far = sealedBy(b, run.statement(other, { near: [{ weights, distance: 0.11 }] }))
  await assert.rejects(verify([saved, far]), { code: 'RECORD_TOO_FEW' })
})

test('every changed character of a record is refused', async () => {
  const text = JSON.stringify({ ...run.id, envelopes: honest })
  const positions = [...text.matchAll(/.(?==*")/g)].map(({ index }) => index)
  for (let at = 0; at < text.length; at += 211) positions.push(at)
  for (const at of positions) {
    await writeFile(
      file,
      text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) + 1) + text.slice(at + 1),
    )
    await assert.rejects(
      verifyRecord(file, model, { json: false }, () => {}),
      { code: /^RECORD_(?:CHANGED|UNREADABLE)$/ },
      `${at}`,
    )
  }
})

test('a record may be indented and have a byte order mark; other files get one error', async () => {
  const check = (record: string, weights?: string) =>
    verifyRecord(record, weights, { json: false, roster: run.id.roster }, () => {})
  await writeFile(file, `\ufeff${JSON.stringify({ ...run.id, envelopes: honest }, undefined, 2)}`)
  await check(file)
  await writeFile(card, '')
  for (const [record, weights] of [
    [model, file],
    [file, file],
    [directory],
    [card],
    [file, join(directory, 'none')],
  ] as const)
    await assert.rejects(check(record, weights), { code: 'RECORD_UNREADABLE' })
})

test("the card has this member's metrics of these weights, as text, and none of a private run", async () => {
  const measure = (weights: string) => {
    const result = { weights, samples: 7, metrics: { 'a|<b>\n': 0.5 } }
    return writeFile(
      join(directory, 'journal.json'),
      JSON.stringify({ roster: other, scripts: [], members: [], result }),
    )
  }
  const cardOf = (envelopes = honest, id = run.id) =>
    verify(envelopes, { card }, id).then(() => readFile(card, 'utf8'))
  await measure(other)
  assert.match(await cardOf(), /There is no measurement/)
  await measure(weights)
  assert.ok((await cardOf()).includes('| a\\|\\<b\\>? | 0.5 |\n| test samples | 7 |'))
  const hidden = await signedRun(4, { privacy: { epsilon: 3 } })
  const privacy = { epsilon: 3, delta: 1e-5, isDeclared: false }
  const text = await cardOf(
    hidden.members.map((one) => sealedBy(one, hidden.statement(weights, { privacy }))),
    hidden.id,
  )
  assert.match(text, /no epsilon covers them[\s\S]*\| 3 at delta 0.00001 \|/)
  assert.doesNotMatch(text, /test samples/)
})

const idOf = (change: RosterChange, { roster } = run) => toHex(sha256(changeBytes(roster.roster.run, change)))
const voted = (change: RosterChange, voters = [a, b, c], { roster } = run) => ({
  change,
  signatures: voters.map(({ peer, key }): [string, string] => [
    peer,
    Buffer.from(createSigner(key)(changeBytes(roster.roster.run, change))).toString('base64'),
  ]),
})

test('a liar gains nothing by cutting the history where f was lower, and all who remain are enough', async () => {
  const run = await signedRun(4, {
    training: { scriptMomentum: 0 },
    synchrony: { late: 0 },
    agreement: { protocol: 'local-steps', rule: 'lenient>clamp' },
  })
  const [liar, a, b, c] = run.members as [Identity, Identity, Identity, Identity]
  const first = voted({ out: c.peer, after: [] }, [a, b, c], run)
  const after = [idOf(first.change, run)]
  const signedBy = (signers: Identity[], ...changes: (typeof first)[]) =>
    verify(
      signers.map((one) => sealedBy(one, run.statement(weights, { changes }))),
      {},
      run.id,
    )
  await assert.rejects(signedBy([liar], first), { code: 'RECORD_TOO_FEW' })
  assert.match(await signedBy([a, b], first), /Then .*f = 0[\s\S]*Accepted: 2 members vouch, more than f = 1/)
  const others = [liar, b].map(({ peer }) => voted({ out: peer, after }, [liar, a, b], run))
  assert.match(await signedBy([a], first, ...others), /Accepted: 1 member vouches/)
})

test('a roster is shown again only if its members have changed', async () => {
  const out = voted({ out: liar.peer, after: [] })
  const end = voted({ end: 5, after: [] })
  const again = voted({ out: liar.peer, after: [idOf(end.change)] })
  const statement = run.statement(weights, { changes: [out, end, again] })
  assert.equal((await verify([a, b].map((one) => sealedBy(one, statement)))).match(/Then /g)?.length, 1)
})

test('a liar that signs the true weights with other classes stands alone', async () => {
  const swapped = join(directory, 'swapped.safetensors')
  await writeModel(swapped, modelShape(2), Float32Array.of(1, 2), { samples: 'swapped' })
  const lie = run.statement(weights)
  lie.subject[0].digest.meaningSha256 = (await openWeightFile(swapped)).meaning
  assert.match(await verify([sealedBy(liar, lie), ...honest]), /Accepted: 3 members.*\nNot checked: /)
  await assert.rejects(
    verifyRecord(file, swapped, { json: false }, () => {}),
    { code: 'RECORD_TOO_FEW' },
  )
})

test('the card has the verdict and every caveat, and replaces no input', async () => {
  await verify(honest)
  await verifyRecord(file, undefined, { json: true, card }, () => {})
  assert.match(
    await readFile(card, 'utf8'),
    /signers not checked: 3 .*No model file was checked[\s\S]*Anybody can found/,
  )
  for (const input of [file, model, `${directory}/./record.json`])
    await assert.rejects(verify(honest, { card: input }), { code: 'COMMAND_NOT_WRITTEN' })
})

test('listed names come first, others count as observed, and look-alikes get their ids', async () => {
  const listed = await signedRun(4, { membership: { names: { [a.peer]: 'Bern' } } }, a)
  const members = [aboutA, { ...aboutA, peer: listed.peers[1] ?? '', name: 'Bem' }]
  const envelopes = listed.members.map((one) => sealedBy(one, listed.statement(weights, { members })))
  const text = await verify(envelopes, {}, listed.id)
  assert.ok(text.includes(`founded by Bern (${a.peer})`), text)
  assert.match(text, /not proven\n {2}The names Bem \(\w{52}\) are/)
})

test('demanded keys must vouch, and more than f of them settle who signed', async () => {
  const demand = (signer: string[]) => verify(honest, { ...unpinned, signer })
  assert.match(
    await demand([a.peer, b.peer]),
    new RegExp(`\nAccepted: 2 members.*\nNot checked: whose keys signed as ${c.peer}`),
  )
  assert.match(await demand([a.peer, a.peer]), /\nConsistent, signers not checked/)
  // The founder alone signs the roster, so a place in it proves nothing.
  await assert.rejects(demand([a.peer, b.peer, liar.peer]), { code: 'RECORD_OTHER_SIGNERS' })
  for (const bad of ['Aarau', '']) await assert.rejects(demand([bad]), { code: 'COMMAND_BAD_OPTION' })
  const { isAccepted, reservations } = JSON.parse(await verify(honest, { ...unpinned, json: true }))
  assert.deepEqual([isAccepted, reservations], [false, ['signers not checked']])
})

test('2 % is not near, and passes only in a record of 0.3.0', async () => {
  const near = [{ weights, distance: 0.02 }]
  const old = sealedBy(liar, run.statement(other, { near }))
  const now = sealedBy(liar, run.statement(other, { near, meaning: digestOfMeaning({}) }))
  assert.match(await verify([honest[0], old]), /\nConsistent, not near enough: .*\n.* up to 2 %/)
  await assert.rejects(verify([honest[0], now]), { code: 'RECORD_TOO_FEW' })
  assert.match(await verify([...honest, old]), /\nAccepted: /)
})

test('a record may be countersigned, and in the URL-safe alphabet', async () => {
  const safe = (text: string) => Buffer.from(text, 'base64').toString('base64url')
  const envelopes = honest.map(({ payloadType, payload, signatures: [{ keyid, sig }] }) => ({
    ...{ payloadType, payload: safe(payload) },
    signatures: [{ sig: 'A'.repeat(684) }, { keyid, sig: safe(sig) }, { keyid: liar.peer, sig }],
  }))
  assert.match(await verify(envelopes), /\nAccepted: 3 members[\s\S]*Not checked: the countersignatures/)
})

/** Returns the card of a run that Aarau has founded. */
async function cardOfRun(settings: SwarmInput, more = (_: number): Partial<Statement['predicate']> => ({})) {
  const { members, statement, id } = await signedRun(4, settings, a)
  await verify(
    members.map((one, i) => sealedBy(one, statement(weights, { members: [aboutA], ...more(i) }))),
    { card },
    id,
  )
  return readFile(card, 'utf8')
}

test('the card adds up all runs, and says what is unknown', async () => {
  const spent = (epsilon: number) => ({ epsilon, delta: 1e-5, isDeclared: false })
  const continues = { swarm: other, run: '0'.repeat(32), step: 4, members: [a.peer, b.peer] }
  const members = [
    { peer: a.peer, trained: 4, privacy: spent(3) },
    { peer: b.peer, name: 'Bern', trained: 3, privacy: spent(2) },
  ]
  const first: RunSummary = { swarm: other, step: 4, isPrivate: true, isExact: true, members }
  const lie = { ...first, members: members.map((one) => ({ ...one, trained: 0, privacy: spent(0) })) }
  const cardAfter = (earlier: RunSummary[], settings: SwarmInput = { continues }) =>
    cardOfRun({ privacy: { epsilon: 3 }, ...settings }, (i) => ({
      ...{ privacy: spent(0.5), earlier: i === 0 ? [lie, lie] : earlier },
      members: [{ ...aboutA, rounds: [[5, 10]], trained: 6 }],
    }))
  assert.match(
    await cardAfter([first]),
    /\| Aarau \| 10 \| 3.5 at delta 0.00002 \|\n\| Bern \| 3 \| 2 at delta/,
  )
  assert.match(await cardAfter([{ ...first, isPrivate: false }]), /\| Aarau \| 10 \| not private/)
  assert.match(await cardAfter([{ ...first, continues }]), /\| Aarau \| at least 10 \| unknown/)
  const ofOldRelease = await cardAfter([])
  assert.ok(ofOldRelease.includes(`also had the members ${b.peer}`))
  for (const text of [ofOldRelease, await cardAfter([], { weights: 'old.safetensors' })]) {
    assert.match(text, /at what epsilon, is unknown[\s\S]*\| Aarau \| at least 6 \| unknown/)
    assert.doesNotMatch(text, /at delta/)
  }
})

test('rounds that nobody observed are unknown, and idle ones are not', async () => {
  const idle = [{ ...aboutA, rounds: [], trained: 0 }]
  assert.match(
    await cardOfRun({}, () => ({ members: idle })),
    /rounds 1-10 is unknown[\s\S]*Aarau \| 50 \| unknown/,
  )
  assert.match(await cardOfRun({}, () => ({ members: idle, watched: [[1, 10]] })), /Aarau \| 50 \| 0 /)
})

test('the card lists only the settings that had an effect', async () => {
  const task = { data: 'own' } as const
  const cases: [SwarmInput, string, string][] = [
    [
      { firstModel: other, training: { scriptMomentum: 0 } },
      'steps rule scriptMomentum',
      'mnist height batch rate momentum profile',
    ],
    [{ model: 'mlp' }, 'mnist batch rate', 'target alpha beta1 decay firstModel modelFile'],
    [
      { task, model: 'table', data: { kind: 'table' }, privacy: { epsilon: 1 } },
      'target encoding clip',
      'height tokens batch',
    ],
    [
      { task, model: 'a.onnx', data: { kind: 'text' }, training: { optimiser: { kind: 'adam' } } },
      'tokens beta1',
      'target classes height encoding',
    ],
  ]
  for (const [settings, shown, hidden] of cases) {
    const text = await cardOfRun(settings)
    assert.equal(
      `${shown} ${hidden}`
        .split(' ')
        .filter((word) => text.includes(`"${word}"`))
        .join(' '),
      shown,
    )
  }
})

test('the card names a member that was waited for, or whose script discarded the model', async () => {
  const text = await cardOfRun({}, (i) => ({
    hasDiscarded: i === 0,
    members: [{ ...aboutA, waitedMs: i && 60_000 }],
  }))
  assert.match(text, /waited 60 s in all for Aarau[\s\S]*The script of Aarau seemed to discard/)
})

test('two witnesses of a wait give a lower bound, and one gives none', async () => {
  const cardWith = (...waits: number[]) =>
    cardOfRun({}, (i) => ({ members: [{ ...aboutA, waitedMs: waits[i - 1] }] }))
  assert.match(await cardWith(50_000, 40_000), /waited at least 40 s in all for Aarau/)
  assert.doesNotMatch(await cardWith(50_000), /waited/)
})

test('mean weights that add up to more than 1 get an explanation', async () => {
  const textWith = (meanWeight: number) => {
    const members = run.peers.map((peer) => ({ ...aboutA, peer, meanWeight }))
    return verify([a, b, c].map((one) => sealedBy(one, run.statement(weights, { members }))))
  }
  assert.match(await textWith(0.3), /can add up to more than 1/)
  assert.doesNotMatch(await textWith(0.25), /add up/)
})

test('under LEARN, the verdict names members with other weights, and more than f of them are a reservation', async () => {
  const learn = await signedRun(5, { agreement: { protocol: 'learn' } })
  const withOthers = (count: number) => {
    const statements = learn.members.map((one, i) =>
      sealedBy(one, learn.statement(i < count ? other : weights)),
    )
    return verify(statements, {}, learn.id)
  }

  assert.doesNotMatch(await withOthers(0), /one model/)
  assert.match(await withOthers(1), /Accepted: 4 members[\s\S]*have not ended with one model/)
  for (const count of [2, 3]) {
    assert.match(await withOthers(count), /Consistent, one of several final models: /)
    await assert.rejects(
      verifyRecord(file, model, { json: false, roster: learn.id.roster }, () => {}),
      { code: 'RECORD_NOT_ACCEPTED' },
    )
  }
})

test('only the verdict "Accepted" succeeds, unless the caller just wants a card', async () => {
  await verify(honest)
  const ask = (weights: string | undefined, flags: Partial<VerifyFlags>) =>
    verifyRecord(file, weights, { json: false, ...flags }, () => {})
  for (const flags of [{}, { signer: [a.peer] }, { swarmId: run.id.swarm }, { card }, { json: true }])
    await assert.rejects(ask(model, flags), { code: 'RECORD_NOT_ACCEPTED', message: /signers not checked/ })
  await assert.rejects(ask(undefined, {}), { code: 'RECORD_NOT_ACCEPTED' })
  await ask(undefined, { card })
  await ask(model, { signer: [a.peer, b.peer] })
})
