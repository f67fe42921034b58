/** Stopped runs of four members with f = 1 finish: with their training, without blame, and within their budget. */
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { type TestContext, test } from 'node:test'
import { modelPath, readMembership } from '../../../../src/daemon/state/state-directory.ts'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import type { DaemonReport } from '../../../../src/results/status/status.ts'
import { killAll, Medoid, setFlags } from '../../../harness/medoid-process.ts'
import { rosterIn } from '../../../harness/recorded-roster.ts'
import { restoreFiles, storedSince, versionOf } from '../../../releases/releases.ts'
import {
  ledgersOf,
  type RobustRun,
  robustMembers,
  roundsOf,
  startMember,
} from '../../../releases/robust-runs.ts'
import { assertNoFaults, readReport, temporaryDirectory } from '../daemons.ts'

async function restore(release: string): Promise<string> {
  const cwd = await temporaryDirectory()
  await restoreFiles(release, 'stored/robust', cwd)
  return cwd
}

/** Starts the founder with its swarm file, as its user would. Returns the members' reports. */
async function finish(t: TestContext, cwd: string, run: RobustRun): Promise<DaemonReport[]> {
  const directories = robustMembers.map((member) => join(cwd, run, member))
  const [first, ...others] = robustMembers
  const stored = await readMembership(join(cwd, run, first))
  const start = (member: string, words: readonly string[]) =>
    startMember(run, member, [...words, '--report', join(run, member, 'report.json')], { cwd })

  const founder = start(first, ['--swarm', join(run, 'swarm.yaml')])
  const members = [founder]
  t.after(() => killAll(members))
  for (const member of others) members.push(start(member, await founder.invitation()))
  await Promise.all(members.map((member) => member.succeeds()))

  // Only the handwritten file named no rule.
  for (const { errors } of members)
    assert.equal(errors.includes('DAEMON_MISSING_CLAMP'), run === 'handwritten')

  assert.deepEqual((await readMembership(join(cwd, run, first)))?.document, stored?.document)
  const record = join(run, first, 'record.json')
  await new Medoid(['verify', record, '--roster', rosterIn(resolve(cwd, record))], { cwd }).succeeds()

  const reports = await Promise.all(directories.map(readReport))
  for (const report of reports) {
    assertNoFaults(report)
    assert.ok(report.step >= roundsOf(run), `it ended after round ${report.step}`)
    assert.ok(report.stepMs.length < roundsOf(run), `${report.stepMs.length} rounds were taken`)
  }
  return reports
}

for (const release of storedSince('dd64eda5b')) {
  for (const run of ['local-steps', 'learn'] as const)
    test(`a run of ${run} with f = 1 that ${versionOf(release)} stopped finishes`, async (t) => {
      for (const { evaluation } of await finish(t, await restore(release), run))
        assert.ok((evaluation?.accuracy ?? 0) > 0.85, `${evaluation?.accuracy}`)
    })

  for (const run of ['script', 'handwritten'] as const)
    test(`the run ${run} that ${versionOf(release)} stopped within a saved round finishes`, async (t) => {
      const cwd = await restore(release)
      assert.ok(existsSync(join(cwd, run, '1/medoid-round.json')))

      await finish(t, cwd, run)

      // These are the targets of halving-trainer.ts.
      for (const member of robustMembers) {
        const { tensors } = await readTensorFile(modelPath(join(cwd, run, member)))
        const named = tensors.map(({ name, values }) => [name, Array.from(values, (x) => x.toFixed(2))])
        assert.deepEqual(Object.fromEntries(named), {
          'norm.running_var': ['0.25'],
          weight: ['3.00', '-1.00'],
        })
      }
    })

  test(`a private run with f = 1 that ${versionOf(release)} stopped finishes with its ledgers`, async (t) => {
    const cwd = await restore(release)
    const ledgers = robustMembers.flatMap((member) =>
      globSync(join(ledgersOf(cwd, 'private', member), '*.ledger')),
    )
    const paid = ledgers.map((ledger) => readFileSync(ledger, 'utf8'))

    const reports = await finish(t, cwd, 'private')

    assert.deepEqual(
      reports.map(({ privacy }) => privacy?.ledger),
      ledgers,
    )
    for (const { privacy } of reports)
      assert.ok(privacy && privacy.total > 2.5 && privacy.total <= 3, `${privacy?.total}`)
    for (const [i, ledger] of ledgers.entries())
      assert.ok(readFileSync(ledger, 'utf8').startsWith(paid[i] ?? assert.fail()))
  })
}

test('a script that no longer fits a run of an earlier edition is offered its model, and trains on from it', async () => {
  const cwd = await restore('dd64eda5b')
  const script = join(cwd, 'trainer.ts')
  // As a script with a generator under `local` does, it now keeps a tensor to itself.
  const smaller = readFileSync(script, 'utf8')
    .replace('[0.25, 3, -1]', '[3, -1]')
    .replace('of(1, 0, 0)', 'of(0, 0)')
    .replace("{ name: 'norm.running_var', shape: [1] },", '')
  writeFileSync(script, smaller)

  const member = startMember('handwritten', '1', [], { cwd })
  assert.notEqual(await member.ended(), 0)
  const [, offered = ''] = /continues from its model with: .*medoid (init .*)/.exec(member.errors) ?? []
  assert.equal(offered, 'init next.yaml --from handwritten/1', member.errors)

  const alone = setFlags(['n=1', 'f=0', 'training.steps=1'])
  await new Medoid([...offered.split(' '), '--data', 'handwritten/next', ...alone], { cwd }).succeeds()
  await startMember('handwritten', 'next', ['--swarm', 'next.yaml'], { cwd }).succeeds()

  const weightIn = async (member: string) => {
    const { tensors } = await readTensorFile(modelPath(join(cwd, 'handwritten', member)))
    return tensors.find(({ name }) => name === 'weight')?.values[0] ?? Number.NaN
  }
  // One round goes halfway to 3.
  const [before, after] = [await weightIn('1'), await weightIn('next')]
  assert.ok(before > 2 && Math.abs(after - (before + 3) / 2) < 1e-3, `${before} to ${after}`)
})
