import assert from 'node:assert/strict'
import { globSync, mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { doctor } from '../../../../src/cli/doctor/doctor.ts'
import { init } from '../../../../src/cli/swarm/init.ts'
import { key } from '../../../../src/cli/swarm/key.ts'
import { takeOverMember } from '../../../../src/daemon/launch/take-over.ts'
import { openKey } from '../../../../src/daemon/state/key.ts'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../../../src/daemon/state/state-directory.ts'
import { createIdentity } from '../../../../src/peer/identity.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { noFlags } from '../../cli/swarm/dry-up.ts'

/** Enters the folder `project` of a new account. Returns a function that gives paths beside it. */
function enterProject(t: TestContext) {
  const [root, before, environment] = [
    realpathSync(mkdtempSync(join(tmpdir(), 'medoid-key-'))),
    process.cwd(),
    process.env,
  ]
  const at = (name: string) => join(root, name)
  mkdirSync(at('project'))
  process.chdir(at('project'))
  process.env = { ...environment, XDG_STATE_HOME: at('home'), MEDOID_LEDGERS: '' }
  t.after(() => {
    process.env = environment
    process.chdir(before)
    rmSync(root, { recursive: true })
  })
  return at
}

async function peerIn(data: string): Promise<string> {
  await makeStateDirectory(data)
  return (await openKey(data, silentLog)).peer
}

test('init and key put no key under the working directory', async (t) => {
  const at = enterProject(t)
  await init({ file: 'swarm.yaml', script: true, set: [] }, () => {})
  await key({ json: false }, () => {})
  await key({ data: 'site', json: false }, () => {})
  assert.deepEqual(globSync(['**/*.key', '.medoid/**/*.key']), [])
  assert.equal(globSync('*.key', { cwd: at('home/medoid/keys') }).length, 3)
  assert.equal(keyPath('site'), at(`home/medoid/keys/${await peerIn('site')}.key`))
  assert.equal(statSync(keyPath('site')).mode & 0o077, 0)
})

test('a member that goes on under the working directory brings no key there', async (t) => {
  const at = enterProject(t)
  const peer = await peerIn(at('elsewhere'))
  const origin = { kind: 'join', swarmId: 'next' } as Parameters<typeof takeOverMember>[1]

  for (const data of ['second', 'third']) {
    await takeOverMember(at('elsewhere'), origin, data)
    assert.equal(await peerIn(data), peer)
  }
  assert.deepEqual(globSync('**/*.key'), [])
})

test('doctor leaves no key behind', async (t) => {
  const at = enterProject(t)
  await init({ file: 'swarm.yaml', data: at('elsewhere'), set: ['n=1', 'f=0'] }, () => {})
  const lines: string[] = []
  const flags = { ...noFlags, swarm: 'swarm.yaml', backend: 'cpu', listen: ['/ip4/127.0.0.1/tcp/0'] } as const
  await doctor(flags, { print: (line) => lines.push(line), signal: t.signal })
  assert.match(lines.join('\n'), /with a new key/)
  assert.deepEqual(globSync('home/**/*.key', { cwd: at('.') }), [])
})

test('an existing key stays, and a directory elsewhere holds its own', async (t) => {
  const at = enterProject(t)
  mkdirSync('earlier')
  const { peer } = await createIdentity('earlier/identity.key')
  assert.equal(await peerIn('earlier'), peer)
  await peerIn(at('state'))
  assert.deepEqual(
    [keyPath('earlier'), keyPath(at('state'))],
    ['earlier/identity.key', at('state/identity.key')],
  )
})

test('a missing key is an error that names it, until it is in either place', async (t) => {
  const at = enterProject(t)
  const peer = await peerIn('site')
  renameSync(at('home'), at('other-home'))
  await assert.rejects(peerIn('site'), {
    code: 'PEER_KEY_MISSING',
    message: new RegExp(`keys/${peer}\\.key`),
  })

  process.env.XDG_STATE_HOME = at('other-home')
  assert.equal(await peerIn('site'), peer)
  renameSync(keyPath('site'), 'site/identity.key')
  assert.equal(await peerIn('site'), peer)
})

test('with MEDOID_LEDGERS, as in the files of deploy, the key lies in that folder', async (t) => {
  const at = enterProject(t)
  process.env.MEDOID_LEDGERS = at('project/ledgers')
  const peer = await peerIn('peer')
  assert.equal(keyPath('peer'), at(`project/ledgers/keys/${peer}.key`))
})
