/** What `up --rounds` and `init --from` do with each setting of the swarm schema. */

import assert from 'node:assert/strict'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { type InitFlags, init } from '../../../../src/cli/swarm/init.ts'
import { planNextRun } from '../../../../src/daemon/membership/next-run.ts'
import { keyPath } from '../../../../src/daemon/state/key-place.ts'
import { firstModelPath, modelPath, writeMembership } from '../../../../src/daemon/state/state-directory.ts'
import { modelShape, writeModel } from '../../../../src/model/files/model-file.ts'
import { rosterOf, signRoster } from '../../../../src/peer/membership/roster.ts'
import { signDocument, swarmIdOf } from '../../../../src/peer/membership/swarm-document.ts'
import { applyAssignments } from '../../../../src/settings/init/assignments.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import {
  type ResolvedSwarm,
  resolveSwarm,
  resolveUncheckedSwarm,
} from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { whyNoEffect } from '../../../../src/settings/swarm-file/script-effects.ts'
import {
  formatSwarmDescription,
  parseSwarmDescription,
  parseSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'
import type { SwarmInput } from '../../../../src/settings/swarm-file/swarm-schema.ts'
import {
  type SwarmSettings,
  settingRows,
  swarmSchema,
} from '../../../../src/settings/swarm-file/swarm-schema.ts'
import { valueAt } from '../../../../src/util/settings-table.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'
import { initSwarm } from '../../../harness/init-swarm.ts'
import {
  derived,
  type Fate,
  fates,
  founder,
  peers,
  reset,
  type SwarmKind,
  swarmKinds,
  totalRounds,
} from './setting-fates.ts'

const rows = settingRows().filter(({ allowed }) => allowed !== undefined)
const defaults = swarmSchema.parse({})
const fatesOf = (path: string): Fate[] => [fates[path] ?? []].flat()
const fateIn = (kind: SwarmKind, path: string) => fatesOf(path).find(({ only = kind }) => only === kind)

function swarmOf(kind: SwarmKind): ResolvedSwarm {
  const assignments = rows.flatMap(({ path }) => {
    const fate = fateIn(kind, path)
    return fate === undefined ? [] : `${path}=${JSON.stringify(fate.value)}`
  })
  return resolveUncheckedSwarm(applyAssignments(assignments))
}

/** Writes the state directory of a member that has finished a run of `swarm`. */
async function storeRun(directory: string, { settings, protocol }: ResolvedSwarm) {
  const data = join(directory, 'earlier')
  await mkdir(data)
  const document = await signDocument(founder, formatSwarmDescription(settings))
  const members = peers.slice(0, settings.n).map((peer) => ({ peer, role: protocol.trainer }))
  const { roster, signature } = await signRoster(founder, rosterOf(swarmIdOf(document), members))
  const signed = { roster: { ...roster, members: [...roster.members] }, signature }
  const membership = { document, signed, addresses: {}, hasBegun: true }
  await writeMembership(data, membership)
  await writeFile(keyPath(data), privateKeyToProtobuf(founder.key), { mode: 0o600 })
  await writeModel(modelPath(data), modelShape(1), new Float32Array(1), {
    step: `${settings.training.steps}`,
  })
  await writeFile(firstModelPath(data), '')
  return { data, membership }
}

async function initFrom(swarm: ResolvedSwarm, flags: Partial<InitFlags> = {}) {
  await using directory = await makeTemporaryDirectory('medoid-from-')
  const { data: from } = await storeRun(directory.path, swarm)
  const [file, data] = [join(directory.path, 'next.yaml'), join(directory.path, 'next')]
  const lines: string[] = []
  await init({ file, data, from, set: [], ...flags }, (line) => lines.push(line))
  return { settings: parseSwarmFile(await readFile(file, 'utf8')).settings, printed: lines.join('\n') }
}

/** Returns the paths of the settings that differ from their fate, each with the value found. */
function surprises(kind: SwarmKind, after: 'afterRounds' | 'afterFrom', settings: SwarmSettings) {
  const found = rows.flatMap(({ path }) => {
    const fate = fateIn(kind, path)
    const stated = fate === undefined ? reset : (fate[after] ?? fate.value)
    const expected = stated === reset ? valueAt(defaults, path.split('.')) : stated
    const actual = valueAt(settings, path.split('.'))
    return stated === derived || isDeepStrictEqual(actual, expected) ? [] : [[path, actual] as const]
  })
  return Object.fromEntries(found)
}

test('every setting has a fate, with a value other than its default', () => {
  const paths = rows.map(({ path }) => path)
  assert.deepEqual(Object.keys(fates), paths, 'state in setting-fates.ts what a continuation does with it')
  for (const { path, fallback } of rows)
    assert.ok(
      fatesOf(path).some(({ value }) => !isDeepStrictEqual(value, fallback)),
      path,
    )
})

for (const kind of swarmKinds) {
  test(`--rounds keeps the settings of a swarm with the ${kind}`, async () => {
    await using directory = await makeTemporaryDirectory('medoid-rounds-')
    const { data, membership } = await storeRun(directory.path, swarmOf(kind))
    const { swarm } = await planNextRun(data, membership, { rounds: totalRounds, outsideProof: false })
    const { settings } = parseSwarmDescription(formatSwarmDescription(swarm.settings))
    assert.deepEqual(surprises(kind, 'afterRounds', settings), {})
    assert.deepEqual(
      [settings.continues?.swarm, settings.continues?.run],
      [swarmIdOf(membership.document), membership.signed.roster.run],
    )
  })

  test(`init --from keeps the settings of a swarm with the ${kind}`, async () => {
    const swarm = swarmOf(kind)
    const lost = Object.keys(surprises(kind, 'afterFrom', (await initFrom(swarm)).settings))
    // A script's file leaves out what no script uses.
    const hasScript = swarm.settings.firstModel !== 'any'
    assert.deepEqual(
      lost.filter((path) => !(hasScript && whyNoEffect(path, swarm)?.isFinal)),
      [],
    )
  })
}

test('init --from derives f for other members, unless the founder had chosen it', async () => {
  const outcome = async (earlier: string[], set: string[]) => {
    const { settings, printed } = await initFrom(newSwarm(earlier), { set })
    return [settings.f, /^note +f (is now|stays) /m.exec(printed)?.[1]]
  }
  assert.deepEqual(await outcome([], ['n=20']), [4, 'is now'])
  assert.deepEqual(await outcome([], ['n=5']), [1, undefined])
  assert.deepEqual(await outcome([], ['n=20', 'f=2']), [2, undefined])
  assert.deepEqual(await outcome(['f=0'], ['n=20']), [0, 'stays'])
})

test('init --from --admit lets the run start without f members', async () => {
  const { settings, printed } = await initFrom(newSwarm([]), { admit: peers.slice(1, 4) })
  assert.equal(settings.membership.waitForAbsentMs, 600_000)
  assert.match(printed, /a run can start with 3 members.*gets membership\.waitForAbsentMs/s)
})

test('init --from names the earlier embedding tables, which auto may not find again', async () => {
  assert.match((await initFrom(swarmOf('ONNX model'))).printed, /^note .*lookupTables.*\bwards\b/m)
  const { printed } = await initFrom(swarmOf('ONNX model'), { set: ['lookupTables=[wards]'] })
  assert.doesNotMatch(printed, /lookupTables/)
})

test('init --from keeps lookupTables: auto of a swarm in which it had no effect', async () => {
  const set = ['n=4', 'f=1', 'agreement.rule=lenient>clamp']
  const tablesAfter = async (swarm: ResolvedSwarm) => (await initFrom(swarm, { set })).settings.lookupTables
  assert.equal(await tablesAfter(initSwarm({ n: 1, f: 0 })), 'auto')
  assert.equal(await tablesAfter(initSwarm({ agreement: { rule: 'median' } })), 'auto')
  assert.equal(await tablesAfter(initSwarm({ lookupTables: 'none' })), 'none')
  const isPrivate = initSwarm({ n: 1, f: 0, privacy: { epsilon: 3 } })
  assert.equal((await initFrom(isPrivate)).settings.lookupTables, undefined)
})

test('init --from gives a run without defences those of a new swarm, and names them', async () => {
  const old = (agreement: SwarmInput['agreement']) =>
    resolveSwarm({ defaults: 'plain', n: 5, synchrony: { late: 0 }, ...(agreement && { agreement }) })
  const unnamed = await initFrom(old({ protocol: 'local-steps' }))
  assert.deepEqual(
    [unnamed.settings.agreement.rule, unnamed.settings.agreement.commitReveal],
    ['lenient>clamp', 'auto'],
  )

  const { settings, printed } = await initFrom(old({ rule: 'mda', modelRule: 'mda' }))
  assert.deepEqual(
    [settings.agreement.rule, settings.agreement.modelRule],
    ['normalise>nnm>mda>clamp', 'trmean'],
  )
  assert.match(printed, /^note .*agreement\.rule: normalise>nnm>mda>clamp.*agreement\.modelRule: trmean$/m)
})
