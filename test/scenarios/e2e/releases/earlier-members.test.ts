/** What a founder signs for members of earlier releases, and what a member says of a later founder. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import { createHost } from '../../../../src/peer/host/host.ts'
import { newIdentity } from '../../../../src/peer/identity.ts'
import { AdmissionServer } from '../../../../src/peer/membership/admission-server.ts'
import { signDocument } from '../../../../src/peer/membership/swarm-document.ts'
import { readMembership } from '../../../../src/state/state-directory.ts'
import { folderOf, halvingTrainer } from '../../../releases/releases.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

const listen = ['/ip4/127.0.0.1/tcp/0']
const trainer = `"${process.execPath}" "${halvingTrainer}"`
const descriptionIn = async (data: string) => (await readMembership(data))?.document.description ?? ''

async function founder(file: string) {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'swarm.yaml'), file)
  const words = ['up', '--swarm', 'swarm.yaml', '--listen', ...listen, '--no-page', '--trainer', trainer]
  return {
    data: join(directory, '.medoid/founder'),
    start: (...more: string[]) => new MedoidProcess(directory, ...words, ...more),
  }
}

test('a founder with a script and a file of 0.1.0 signs what 0.1.0 signed', async () => {
  const edited = (text: string) =>
    text
      .replace(/\bn(: |":)4/, 'n$11')
      .replace(/\bf(: |":)1/, 'f$10')
      .replace(/(data: |"data":")mnist/, '$1own')
  const { data, start } = await founder(
    edited(await readFile(folderOf('f7370257', 'stored/swarm.yaml'), 'utf8')),
  )
  await start().succeeds()
  assert.equal(
    await descriptionIn(data),
    edited(await descriptionIn(folderOf('f7370257', 'stored/stopped/1'))),
  )
})

test('a run that 0.2.0 signed with a file by hand goes on, and a new one carries the notice to upgrade', async () => {
  const file = '{n: 1, f: 0, training: {steps: 1, momentum: 0}, agreement: {protocol: local-steps}}'
  for (const [flags, hasNotice] of [
    [['--oldest-member', 'c2db4067'], false],
    [[], true],
  ] as const) {
    const { data, start } = await founder(file)
    await start(...flags).succeeds()
    const signed = await descriptionIn(data)
    assert.deepEqual([/scriptModel/.test(signed), /Upgrade medoid/.test(signed)], [true, hasNotice])
    const again = start()
    await again.succeeds()
    assert.match(again.output, /^peer .* in \.medoid\/founder$/m)
    assert.equal(await descriptionIn(data), signed)
  }
})

test('a member that meets an unknown setting or rule says that the founder is probably newer', async (t) => {
  for (const [settings, code] of [
    [{ later: 1 }, 'SWARM_UNKNOWN_FIELD'],
    [{ agreement: { rule: 'later' } }, 'GAR_UNKNOWN_RULE'],
  ]) {
    const identity = await newIdentity()
    const host = await createHost({ key: identity.key, listen })
    t.after(() => host.close())
    const document = await signDocument(identity, JSON.stringify(settings))
    const roles = { servers: [], trainer: 'peer', trainers: 4, named: new Map() }
    await new AdmissionServer({ host: host.node, identity, document, roles }).open()
    const origin = { kind: 'join', address: host.addresses()[0] ?? '' } as const
    await assert.rejects(runDaemon({ data: await temporaryDirectory(), origin, listen }), {
      code,
      message: /later.*probably has a newer medoid\. Upgrade/,
    })
  }
})
