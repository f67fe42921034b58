import assert from 'node:assert/strict'
import { existsSync, globSync } from 'node:fs'
import { appendFile, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readMembership } from '../../../../src/daemon/state/state-directory.ts'
import { placesOf } from '../../../../src/privacy/bookmarks.ts'
import { recordedIn, restoreFiles, storedSince, versionOf } from '../../../releases/releases.ts'
import { assertNoFaults, MedoidProcess, readReport, temporaryDirectory } from '../daemons.ts'

/** Copies all that the release stored, as if it had run in the new directory. */
async function restore(release: string): Promise<string> {
  const directory = await temporaryDirectory()
  await restoreFiles(release, 'stored', directory)
  return directory
}

/** Lets medoid find the stored ledger. It then refuses swarms without privacy on the same table. */
async function useLedger(directory: string): Promise<void> {
  process.env.MEDOID_LEDGERS = join(directory, 'ledgers')
  await rename(
    placesOf(join(recordedIn, 'table.csv')).bookmark,
    placesOf(join(directory, 'table.csv')).bookmark,
  )
}

const common = ['--dataset', 'table.csv', '--listen', '/ip4/127.0.0.1/tcp/0', '--no-page']
const up = (directory: string, data: string, ...words: string[]) =>
  new MedoidProcess(directory, 'up', '--data', data, ...common, '--report', `${data}/report.json`, ...words)

for (const release of storedSince('c2db4067')) {
  test(`a run that ${versionOf(release)} finished verifies, and predicts as it did, also after a start in its directory`, async () => {
    const directory = await restore(release)
    const expected = await readFile(join(directory, 'predictions.csv'), 'utf8')
    const rowsOf = (text: string) =>
      text
        .trim()
        .split('\n')
        .slice(1)
        .map((line) => line.split(','))
    const predict = async () => {
      const process = new MedoidProcess(directory, 'predict', 'finished', 'table.csv')
      await process.succeeds()
      return process.output
    }
    const record = join(directory, 'finished/record.json')
    if (existsSync(record)) {
      const { signed } = (await readMembership(join(directory, 'finished'))) ?? assert.fail()
      const signers = signed.roster.members.map(({ peer }) => peer).join()
      await new MedoidProcess(directory, 'verify', record, '--signer', signers).succeeds()
    }
    const before = await predict()
    const rows = rowsOf(before)
    assert.equal(rows.length, 600)
    for (const [i, [, label, probability]] of rowsOf(expected).entries()) {
      assert.equal(rows[i]?.[1], label)
      assert.ok(Math.abs(Number(rows[i]?.[2]) - Number(probability)) < 1e-4, `row ${i + 1}`)
    }
    await up(directory, 'finished').succeeds()
    assert.equal(await predict(), before)

    const weights = await readFile(join(directory, 'finished/model.safetensors'))
    await rm(join(directory, 'finished/model.onnx'))
    await up(directory, 'finished').succeeds()
    assert.equal(await predict(), before)
    assert.deepEqual(await readFile(join(directory, 'finished/model.safetensors')), weights)
  })

  test(`a run that ${versionOf(release)} stopped goes on, with its swarm file`, async () => {
    const directory = await restore(release)
    // Training alone afterwards costs more than the run. Only the oldest founder does it.
    const baseline = release === 'c2db4067' ? [] : ['--no-baseline']
    const founder = up(directory, 'stopped/1', '--swarm', 'swarm.yaml', ...baseline)
    const joining = await founder.invitation()
    const joiner = up(directory, 'stopped/2', ...joining, '--no-baseline')
    await Promise.all([founder.succeeds(), joiner.succeeds()])

    for (const data of ['stopped/1', 'stopped/2']) {
      const report = await readReport(join(directory, data))
      assertNoFaults(report)
      assert.ok(report.step >= 40 && report.stepMs.length < 40, `${report.stepMs.length} rounds were taken`)
      assert.ok((report.evaluation?.accuracy ?? 0) > 0.9, `${report.evaluation?.accuracy}`)
    }
  })

  test(`a private run that ${versionOf(release)} stopped goes on with its ledger, and keeps its epsilon`, async () => {
    const directory = await restore(release)
    await useLedger(directory)
    const [ledger = ''] = globSync(join(directory, 'ledgers/*.ledger'))
    const paid = await readFile(ledger, 'utf8')
    // That release left such a note out. A new private run refuses it.
    const readsJointly = release === 'c2db4067'
    if (readsJointly) await appendFile(join(directory, 'table.csv'), '\nSource: registry\n')
    const member = up(directory, 'private', '--swarm', 'private.yaml')
    await member.succeeds()
    assert.equal(/began with an earlier release/.test(member.errors), readsJointly)
    const { privacy, step } = await readReport(join(directory, 'private'))
    assert.ok(step >= 40 && privacy?.ledger === ledger)
    assert.ok(privacy.total > 2.8 && privacy.total <= 3, `${privacy.total}`)
    assert.ok((await readFile(ledger, 'utf8')).startsWith(paid))

    const files = ['model.onnx', 'model.safetensors', 'calibration.json'].map((name) =>
      join(directory, 'private', name),
    )
    const read = () => Promise.all([ledger, ...files].map((file) => readFile(file)))
    const finished = await read()
    await up(directory, 'private').succeeds()
    assert.deepEqual(await read(), finished)
  })
}
