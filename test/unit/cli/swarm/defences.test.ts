/** The defences that a new swarm gets, and what becomes of them when a user changes the swarm. */

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { prepareScript } from '../../../../src/daemon/launch/up-trainer.ts'
import { planOfArm, resolveArm } from '../../../../src/lab/scenarios/resolve-arm.ts'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { initSettings } from '../../../../src/lab/sweeps/init-settings.ts'
import type { Trainer } from '../../../../src/model/trainer/trainer.ts'
import type { ChangedRoster } from '../../../../src/peer/membership/roster-history.ts'
import { effectiveSettings } from '../../../../src/results/record/effective-settings.ts'
import { applyAssignments } from '../../../../src/settings/init/assignments.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { describeDefences } from '../../../../src/settings/swarm-file/describe-defences.ts'
import { withFormat } from '../../../../src/settings/swarm-file/file-format.ts'
import { swarmUnder } from '../../../../src/settings/swarm-file/resize-swarm.ts'
import type { ResolvedSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmDescription,
  formatSwarmFile,
  parseSwarmDescription,
  parseSwarmFile,
} from '../../../../src/settings/swarm-file/swarm-file.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { scriptFile } from '../../../harness/script-file.ts'
import { folderOf } from '../../../releases/releases.ts'

const fileOf = (...set: string[]) => withFormat(formatSwarmFile(newSwarm(set).settings), 'swarm-1')

/** Reads the default file after the user has changed these settings in it. */
const edited = (...changes: string[]) =>
  parseSwarmFile(fileOf(), (written) => applyAssignments(changes, written))

function written({ settings: { training, agreement, synchrony } }: ResolvedSwarm): string {
  const { commitReveal, serverOptimiser } = agreement
  const [{ softMask }, { waitForSlow }] = [training, synchrony]
  const all = Object.entries({ softMask, commitReveal, serverOptimiser, waitForSlow })
  return all.flatMap(([name, value]) => (value === undefined ? [] : name)).join(' ')
}

const numbers = ['task.data=own', 'model=table', 'data.kind=table', 'data.predict=number']
const kinds: readonly (readonly [set: string[], defences: string])[] = [
  [[], 'softMask commitReveal serverOptimiser waitForSlow'],
  [['f=0'], 'softMask'],
  [['synchrony.policy=quorum'], 'softMask serverOptimiser'],
  [['synchrony.deadlineMs=5000'], 'softMask commitReveal serverOptimiser'],
  [['training.batches=uniform'], 'commitReveal serverOptimiser waitForSlow'],
  [['training.loss=mse'], 'commitReveal serverOptimiser waitForSlow'],
  [numbers, 'commitReveal serverOptimiser waitForSlow'],
  [['privacy.epsilon=3'], 'commitReveal waitForSlow'],
  [['agreement.protocol=learn'], 'softMask waitForSlow'],
]

test('init writes each defence only where it has an effect', () => {
  for (const [set, defences] of kinds) assert.equal(written(newSwarm(set)), defences, `${set}`)
  const { settings, plan } = newSwarm([])
  assert.deepEqual(
    [settings.training.softMask, plan.commitReveal, plan.serverOptimiser?.kind],
    [4, true, 'nesterov'],
  )
})

test('--set overrides each defence', () => {
  const off = ['training.softMask=9', 'agreement.commitReveal=false', 'agreement.serverOptimiser=none']
  const { settings, plan } = newSwarm(off)
  assert.deepEqual(
    [settings.training.softMask, plan.commitReveal, plan.serverOptimiser],
    [9, undefined, undefined],
  )
})

test("a script's swarm has no mask, but each other defence", () => {
  assert.equal(written(parseSwarmFile(scriptFile())), 'commitReveal serverOptimiser waitForSlow')
})

test('auto follows a later change of f, the policy or the protocol', () => {
  const active = ({ plan }: ResolvedSwarm) => [plan.commitReveal, plan.serverOptimiser?.kind]
  assert.equal(edited('f=0').plan.serverOptimiser, undefined)
  assert.equal(edited('f=0', 'agreement.serverOptimiser=nesterov').plan.serverOptimiser?.kind, 'nesterov')
  assert.deepEqual(active(edited('synchrony.policy=quorum')), [undefined, 'nesterov'])
  assert.deepEqual(active(edited('agreement.protocol=learn', 'lookupTables=none')), [undefined, undefined])
})

test('the arms of a scenario get the defences of init where they apply', () => {
  const { arms } = defineScenario({
    name: 'baselines',
    ...initSettings(),
    arms: [{}, { f: 0 }, { agreement: { protocol: 'learn' } }],
  })
  const plans = arms.map(({ settings }) => planOfArm(resolveArm(settings)))
  assert.deepEqual(
    plans.map(({ serverOptimiser }) => serverOptimiser?.kind),
    ['nesterov', undefined, undefined],
  )
  assert.deepEqual([plans[0]?.commitReveal, arms[0]?.settings.training.softMask], [true, 4])
})

test('commitReveal: true is refused where members cannot commit, but not with f = 0', () => {
  const asked = 'agreement.commitReveal=true'
  const message = /agreement\.commitReveal.*auto or false, unless the protocol is local-steps/
  for (const change of ['agreement.protocol=learn', 'synchrony.policy=quorum']) {
    assert.throws(() => newSwarm([asked, change]), { code: 'SWARM_BAD_VALUE', message })
    const scenario = { name: 'refused', ...applyAssignments([asked, change], initSettings()) }
    assert.throws(() => defineScenario(scenario), { code: 'SCENARIO_BAD_VALUE', message })
  }
  assert.equal(newSwarm([asked, 'f=0']).settings.agreement.commitReveal, true)
})

test('a run keeps its server optimiser when a removal lowers f to 0', () => {
  const roster = { members: [{}, {}, {}], removed: new Map() } as unknown as ChangedRoster
  const swarm = newSwarm([])
  const { settings, plan } = swarmUnder(swarm, roster)
  assert.deepEqual([plan.f, plan.serverOptimiser], [0, swarm.plan.serverOptimiser])
  assert.equal(settings.agreement.serverOptimiser, 'nesterov')
})

test('a Flower app keeps plain FedAvg, unless the file names an optimiser', async (t) => {
  const script = fileURLToPath(new URL('../../model/trainer/normalised.ts', import.meta.url))
  const signedOptimiser = async (hello: object, ...set: string[]) => {
    const data = await mkdtemp(join(tmpdir(), 'medoid-defences-'))
    const started: Trainer[] = []
    const { origin } = await prepareScript(
      { kind: 'found', swarm: newSwarm(set) },
      {
        command: `'${process.execPath}' '${script}' '${JSON.stringify({ hello })}'`,
        ...{ data, dataset: undefined, log: silentLog, signal: t.signal },
        onStart: (trainer) => started.push(trainer),
      },
    )
    for (const trainer of started) await trainer.abort()
    await rm(data, { recursive: true })
    assert.ok(origin.kind === 'found')
    return parseSwarmDescription(formatSwarmDescription(origin.swarm.settings)).plan.serverOptimiser?.kind
  }
  assert.equal(await signedOptimiser({}), 'nesterov')
  assert.equal(await signedOptimiser({ expectsFedAvg: true }), undefined)
  assert.equal(await signedOptimiser({ expectsFedAvg: true }, 'agreement.serverOptimiser=adam'), 'adam')
})

test('check and verify name the defences that have an effect', () => {
  const described = (swarm: ResolvedSwarm) => describeDefences(swarm).join('\n')
  assert.match(
    described(edited()),
    /^defences +a soft mask of 4; commit-then-reveal; .* nesterov:.*; waiting for slow members$/,
  )
  assert.match(described(edited('f=0')), /^defences +a soft mask of 4$/)
  assert.match(described(edited('training.softMask=0')), /^defences +commit-then-reveal;.*\nmask +none/)
  assert.match(
    described(parseSwarmFile(fileOf().replace('softMask: 4', '').concat('defaults: plain'))),
    /^warning .*softMask/m,
  )
  const earlier = parseSwarmFile(readFileSync(folderOf('7105fb2c', 'stored/swarm.yaml'), 'utf8'), (file) => ({
    ...file,
    defaults: 'plain',
    n: 4,
    f: 1,
  }))
  assert.match(described(earlier), /^defences +only the rule/)
  assert.equal(effectiveSettings(edited().settings).agreement.serverOptimiser, 'nesterov')
  const plain = JSON.stringify(effectiveSettings(edited('f=0', 'training.batches=uniform').settings))
  assert.doesNotMatch(plain, /softMask|commitReveal|serverOptimiser|waitForSlow/)
})

test('the signed words keep their meaning, so that two releases never run one swarm with different optimisers', () => {
  const meaningOf = (word: string) => edited(`agreement.serverOptimiser=${word}`).plan.serverOptimiser?.text
  assert.deepEqual(['auto', 'nesterov', 'adam'].map(meaningOf), [
    'nesterov:momentum=0.3,decay=0.3',
    'nesterov:momentum=0.3,decay=0.3',
    'adam:rate=0.01,beta1=0.9,beta2=0.99,epsilon=0.001',
  ])
})
