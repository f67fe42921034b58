/** The option `--learn` of `medoid init` and of the demo. */

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type DemoFlags, withLearnSizes, withQuickRounds } from '../../../../src/cli/swarm/demo.ts'
import { type InitFlags, init } from '../../../../src/cli/swarm/init.ts'
import { initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { requireGuarantee } from '../../../../src/daemon/start/check-settings.ts'
import { planCases, swarmOfCase } from '../../../../src/lab/stress/cases.ts'
import { readOrCreateIdentity } from '../../../../src/peer/identity.ts'
import { learnRules } from '../../../../src/settings/choices.ts'
import { newSwarm, withFlagDefaults } from '../../../../src/settings/init/new-swarm.ts'
import { chooseTables } from '../../../../src/settings/swarm-file/choose-tables.ts'
import {
  equalWeightsWarning,
  idleSettingWarnings,
} from '../../../../src/settings/swarm-file/idle-settings.ts'
import { readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { readStudyFile } from '../../../../src/study/study-file.ts'
import { makeTemporaryDirectory } from '../../../../src/util/temporary-directory.ts'

async function written(flags: Partial<InitFlags>, print = (_: string) => {}) {
  await using directory = await makeTemporaryDirectory('medoid-learn-')
  const file = join(directory.path, 'swarm.yaml')
  await init({ file, data: directory.path, set: [], ...flags }, print)
  return await readSwarmFile(file)
}

test('each rule gets the fewest members for which it is proven', async () => {
  // MDA needs 4f + 1 members, or 6f + 1 if some are late. The trimmed mean needs 3f + 2u + 1.
  const cases = [
    ['mda', [], [5, 1, 'trmean']],
    ['mda', ['f=2'], [9, 2, 'trmean']],
    ['mda', ['f=0'], [4, 0, 'trmean']],
    ['mda', ['n=20'], [20, 4, 'trmean']],
    ['mda', ['synchrony.policy=quorum'], [7, 1, 'trmean']],
    ['mda', ['agreement.profile=proven'], [5, 1, 'mda']],
    ['median', [], [4, 1, 'trmean']],
    ['median', ['synchrony.late=f'], [6, 1, 'trmean']],
  ] as const
  for (const [learn, set, expected] of cases)
    for (const script of [false, true]) {
      const swarm = await written({ learn, set, script })
      const { n, f, agreement } = swarm.settings
      assert.deepEqual([n, f, agreement.modelRule], expected)
      assert.equal(agreement.protocol, 'learn')
      assert.ok(agreement.rule.split('>').includes(learn), agreement.rule)
      assert.equal(requireGuarantee(swarm, false).standing, 'proven')
    }
})

async function printedBy(flags: Partial<InitFlags>): Promise<string> {
  const lines: string[] = []
  await written(flags, (line) => lines.push(line))
  return lines.join('\n')
}

test('each choice gets the defences that suit its model', async () => {
  const cases: readonly [Partial<InitFlags>, string, number | undefined][] = [
    [{ learn: 'mda' }, 'normalise>nnm>mda>clamp', 2],
    [{ learn: 'median' }, 'median', 4],
    [{ learn: 'mda', script: true }, 'normalise>nnm>mda>clamp', undefined],
    [{ learn: 'mda', set: ['training.optimiser.kind=adam'] }, 'normalise>nnm>mda>clamp', 2],
    [
      { learn: 'mda', set: ['task.data=own', 'model=table', 'data.predict=number'] },
      'normalise>nnm>mda>clamp',
      undefined,
    ],
    [{ learn: 'mda', set: ['f=0'] }, 'mda', 2],
    [{ learn: 'mda', set: ['agreement.rule=mda', 'training.softMask=1'] }, 'normalise>nnm>mda>clamp', 1],
  ]
  for (const [flags, rule, softMask] of cases) {
    const { agreement, training, synchrony, f } = (await written(flags)).settings
    assert.deepEqual([agreement.rule, training.softMask], [rule, softMask])
    assert.equal(synchrony.waitForSlow, f > 0 || undefined)
    assert.doesNotMatch(await printedBy(flags), /^warning/m)
  }
})

test('several exchanges of gradients get MDA with the clamp', async () => {
  const flags = { learn: 'mda', set: ['agreement.profile=garfield'] } as const
  const swarm = await written(flags)
  assert.deepEqual([swarm.plan.rule.text, swarm.settings.training.softMask], ['mda>clamp', 2])
  assert.equal(requireGuarantee(swarm, false).standing, 'proven')
  assert.doesNotMatch(await printedBy(flags), /^warning/m)
})

test('a named edition takes no defence from the file of init', async () => {
  for (const flags of [{ learn: 'mda' }, { script: true }, { learn: 'median', script: true }] as const)
    for (const edition of [1, 3]) {
      const named = await written({ ...flags, set: [`edition=${edition}`] })
      assert.deepEqual(named.settings, (await written(flags)).settings)
    }
})

test("init writes the paper's MDA and RB-TM with a proof, and without a warning", async () => {
  const forms = [
    ['mda', 'quorum', 'mda', 7, /^note .*needs plain mda/m],
    ['median', 'reliable', 'trmean', 4, /^note .*trimmed mean/m],
  ] as const
  for (const [learn, policy, rule, n, note] of forms)
    for (const script of [false, true]) {
      const lines: string[] = []
      const set = ['agreement.profile=proven', `synchrony.policy=${policy}`]
      const swarm = await written({ learn, set, script }, (line) => lines.push(line))

      assert.deepEqual([swarm.plan.rule.text, swarm.plan.n], [rule, n])
      assert.equal(requireGuarantee(swarm, false).standing, 'proven')
      assert.match(lines.join('\n'), note)
      assert.doesNotMatch(lines.join('\n'), /^warning/m)
      if (script)
        assert.deepEqual(
          idleSettingWarnings(swarm, ([section]) => section === 'synchrony'),
          [],
        )
    }
})

test('a growing batch without momentum gets a smaller learning rate', async () => {
  const rateOf = async (...set: string[]) =>
    (await written({ learn: 'mda', set: ['agreement.growingBatch=true', ...set] })).settings.training
      .learningRate.rate

  assert.equal(await rateOf('training.momentum=0'), 0.2)
  assert.equal(await rateOf(), 1)
})

test('scripts round alike and relax the clamp in tables, unless the swarm is plain', async () => {
  const tensors = { layout: [{ name: 'words', start: 0, end: 4 }], tables: ['words'] }
  const featuresOf = async (flags: Partial<InitFlags>) => {
    const swarm = await written({ script: true, ...flags })
    return [swarm.plan.equalModels, chooseTables(swarm, tensors)?.length]
  }
  assert.deepEqual(await featuresOf({ learn: 'mda' }), [true, 1])
  assert.deepEqual(await featuresOf({ learn: 'median' }), [true, undefined])
  const plain = ['defaults=plain', 'agreement.protocol=learn', 'lookupTables=auto']
  assert.deepEqual(await featuresOf({ set: plain }), [undefined, undefined])

  const listed = { learn: 'mda', set: ['lookupTables=[words]'] } as const
  assert.deepEqual(await featuresOf(listed), [true, 1])
})

test('init says what is proven, and what LEARN ignores', async () => {
  const printed = await printedBy({ learn: 'mda', set: ['agreement.halvings=2'] })
  assert.match(
    printed,
    /^proof +n = 5, f = 1: honest models provably stay together\. .* learn .* not proven$/m,
  )
  assert.match(printed, /^note .*count equally, however many samples/m)
  assert.match(printed, /^warning +SWARM_NO_EFFECT: agreement.halvings has no effect/m)
  assert.match(equalWeightsWarning(await written({ learn: 'mda' }))?.message ?? '', /samples/)
  assert.equal(equalWeightsWarning(await written({})), undefined)
})

test('a script gets as many rounds as by default, and no setting that it ignores', async () => {
  const [swarm, plain] = [await written({ learn: 'mda', script: true }), await written({ script: true })]
  assert.equal(swarm.settings.training.steps, plain.settings.training.steps)
  assert.equal(swarm.settings.training.scriptMomentum, 0)
  assert.deepEqual(idleSettingWarnings(swarm), [])
})

test('Adam gets its own learning rate, and own images are standardised', async () => {
  const set = ['task.data=own', 'training.optimiser.kind=adam']
  const { training, data } = (await written({ learn: 'median', set })).settings
  assert.deepEqual([training.learningRate.rate, data.normalise], [0.001, 'all'])
})

test('too few listed members get one error with the remedy, and no file', async () => {
  await using directory = await makeTemporaryDirectory('medoid-learn-')
  const idOf = async (name: string) => (await readOrCreateIdentity(join(directory.path, name))).peer
  const admit = await Promise.all(['a', 'b', 'c'].map(idOf))
  const flags = { file: join(directory.path, 'swarm.yaml'), data: directory.path, set: [], admit }
  const message =
    /^COMMAND_TOO_FEW_MEMBERS: .* needs 5 members .* has 4, .* Add 1 more, or choose --learn median/
  await assert.rejects(
    init({ ...flags, learn: 'mda' }, () => {}),
    { message },
  )
  await assert.rejects(
    initStudy({ ...flags, learn: 'mda', study: true, vary: [] }, () => {}),
    { message },
  )
  assert.equal(existsSync(flags.file), false)
  await assert.rejects(written({ learn: 'median', admit: admit.slice(1) }), /needs 4 .* fewer attackers/)

  await initStudy({ ...flags, learn: 'median', study: true, vary: [] }, () => {})
  const { agreement, membership } = (await readStudyFile(flags.file)).settings
  assert.deepEqual(
    [agreement.protocol, agreement.rule, membership.waitForAbsentMs],
    ['learn', 'median', 600_000],
  )
})

test('another protocol contradicts the option', () =>
  assert.rejects(written({ learn: 'mda', set: ['agreement.protocol=monna'] }), { code: 'COMMAND_CONFLICT' }))

test('the demo has as many peers as its attackers need', () => {
  const sizesWith = (given: Partial<DemoFlags>) => {
    const flags = { peers: 7, byzantine: 2, ...given } as DemoFlags
    const { peers, byzantine } = withLearnSizes(flags, (option) => !(option in given))
    return [peers, byzantine]
  }
  assert.deepEqual(sizesWith({}), [7, 2])
  assert.deepEqual(sizesWith({ learn: 'mda' }), [5, 1])
  assert.deepEqual(sizesWith({ learn: 'mda', byzantine: 2 }), [9, 2])
  assert.deepEqual(sizesWith({ learn: 'median', peers: 6 }), [6, 1])
})

test('every run of a stress test can start, and its FedAvg takes one step in a round', () => {
  for (const learn of learnRules)
    for (const policy of ['synchronous', 'reliable']) {
      const swarm = newSwarm(withFlagDefaults([`synchrony.policy=${policy}`], { learn }))
      for (const one of planCases(swarm, ['alie'])) {
        const planned = swarmOfCase(swarm, one)
        assert.equal(requireGuarantee(planned, false).standing, 'proven')
        assert.deepEqual(
          [planned.protocol.localSteps, planned.plan.rule.text],
          one.method === 'FedAvg'
            ? [1, newSwarm(['agreement.rule=lenient']).plan.rule.text]
            : [undefined, swarm.plan.rule.text],
        )
      }
    }
})

test('--quick shortens only a plain demo whose rounds the user has not chosen', () => {
  const roundsOf = (given: Partial<DemoFlags>) =>
    withQuickRounds({ steps: 28, ...given } as DemoFlags, (option) => !(option in given)).steps
  assert.deepEqual([roundsOf({}), roundsOf({ quick: true })], [28, 20])
  for (const other of [{ steps: 28 }, { learn: 'mda' }, { epsilon: 3 }] as const)
    assert.equal(roundsOf({ quick: true, ...other }), 28)
})

test('only scripts get a timetable', async () => {
  const flags = { learn: 'mda', script: true } as const
  assert.equal((await written(flags)).settings.synchrony.timetable, true)
  assert.equal((await written({ learn: 'mda' })).settings.synchrony.timetable, undefined)
})
