/** A script's run from `init --script` to what its operator can send afterwards. */
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { unzipSync } from 'fflate'
import { openTrained } from '../../../src/cli/models/open-trained.ts'
import { curves, pack } from '../../../src/cli/support/pack.ts'
import { check } from '../../../src/cli/swarm/check.ts'
import { init } from '../../../src/cli/swarm/init.ts'
import { status } from '../../../src/cli/swarm/status.ts'
import { halvingTrainer } from '../../releases/releases.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

async function printed(command: (print: (line: string) => void) => Promise<void>): Promise<string> {
  const lines: string[] = []
  await command((line) => lines.push(line))
  return lines.join('\n')
}

test('after a run, status, check, curves and pack work, and the pack has no key and no output of the script', async () => {
  const directory = await temporaryDirectory()
  const [file, data, out] = [join(directory, 'swarm.yaml'), join(directory, 'peer'), join(directory, 'x.zip')]
  const first = await printed((print) =>
    init({ file, data, script: true, set: ['n=1', 'f=0', 'training.steps=3'] }, print),
  )
  const words = ['up', '--swarm', file, '--data', data, '--listen', '/ip4/127.0.0.1/tcp/0', '--no-page']
  const forgot = new MedoidProcess(directory, ...words)
  const trainer = `echo "$MEDOID_NAME reads Mrs Miller"; "${process.execPath}" "${halvingTrainer}"`
  const up = new MedoidProcess(directory, ...words, '--name', 'CHU Liège', '--trainer', trainer)
  await up.succeeds()
  assert.equal(await forgot.ended(), 2)
  assert.match(forgot.errors, /--trainer/)
  assert.match(up.errors, /trainer: CHU Liège reads/)

  const shown = await printed((print) => status({ data, json: false }, print))
  assert.match(
    shown,
    /\(finished, in .*^name +CHU Liège$.*^round +3 of 3: done$.*^record .*: vouched for by CHU Liège \(enough/ms,
  )
  assert.equal(JSON.parse(await printed((print) => status({ data, json: true }, print))).ended, 'finished')
  const checked = await printed((print) => check({ file: data, json: false, outsideProof: false }, print))
  const paragraphs = [first, up.output, up.errors, shown, checked].map(
    (text) => text.split('distance between honest models').length - 1,
  )
  assert.deepEqual(paragraphs, [0, 0, 0, 0, 1])
  const csv = await printed((print) => curves({ data }, print))
  assert.match(csv, /^curve,step,time,.*,member\n.*^this peer,3,.*,CHU Liège$/ms)
  for (const command of [curves, pack])
    await assert.rejects(
      command({ data, out: join(data, 'runs.sqlite'), wholeLog: false }, () => {}),
      { code: 'COMMAND_NOT_WRITTEN' },
    )
  await assert.rejects(curves({ data, run: 9 }, assert.fail), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(
    openTrained({ model: data, data: file, set: [], batch: 1, json: false }, true),
    /Only your script knows/,
  )

  const packed = async (wholeLog: boolean) => {
    const list = await printed((print) => pack({ data, out, wholeLog }, print))
    const files = Object.entries(unzipSync(await readFile(out)))
    for (const [name] of files) assert.match(list, new RegExp(`^ +${name} +\\d`, 'm'))
    return { list, files: new Map(files.map(([name, bytes]) => [name, Buffer.from(bytes).toString()])) }
  }
  const { files } = await packed(false)
  assert.equal(
    [...files.keys()].join(),
    'version.txt,medoid.log,status.txt,status.json,settings.json,curves.csv',
  )
  assert.match(
    files.get('medoid.log') ?? '',
    /^20\d\d-\d\d-\d\dT\S+ info {2}medoid \d.*trainer: \(blanked\).*model written.* done /s,
  )
  assert.doesNotMatch([...files.values()].join(), /Miller/)
  assert.match((await packed(true)).files.get('medoid.log') ?? '', /Miller/)
  assert.match(await readFile(join(data, 'medoid.log'), 'utf8'), / join .* --trainer \(blanked\)$/m)

  const ofEarlierRelease = [
    "info  join    medoid up --trainer 'train -p MadeUp1 --token MadeUpToken'",
    'info  trainer: signs in with MadeUpToken',
    'warn  PEER_UNREACHABLE No peer: Invalid proxy URL: http://ann:a# MadeUp@proxy. Check the address',
  ]
  await writeFile(
    join(data, 'medoid.log.1'),
    ofEarlierRelease.map((line) => `2026-01-01T00:00:00.000Z ${line}\n`),
  )
  for (const wholeLog of [false, true])
    assert.match((await packed(wholeLog)).files.get('medoid.log') ?? '', /^(?!.*MadeUp).*Check the address/s)

  const lines = [
    'warn  column name has "Miller"',
    'error DAEMON_UNFIT_DATA Miller',
    'warn  DAEMON_UNFIT_STATISTICS Miller',
    'error DAEMON_OTHER_FACT Miller',
    'warn  MODEL_TRAINER_EXITED Miller',
    'warn  FINDING_EXCHANGED Miller',
  ]
  await writeFile(
    join(data, 'medoid.log.1'),
    `${lines.map((line) => `2026-01-01T00:00:00.000Z ${line}\n`).join('')}Miller\n`,
  )
  await writeFile(join(data, 'runs.sqlite'), 'damaged'.repeat(100))
  const damaged = await packed(false)
  assert.match(damaged.list, /curves\.csv +not packed: .*runs\.sqlite/)
  assert.match(damaged.files.get('medoid.log') ?? '', /MODEL_TRAINER_EXITED \(blanked\)/)
  assert.doesNotMatch(damaged.files.get('medoid.log') ?? '', /Miller/)
})
