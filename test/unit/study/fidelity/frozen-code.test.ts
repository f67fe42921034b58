/** The ways around the frozen copy of the code, with real scripts. */
import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, realpath, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { checkTrainerCommand } from '../../../../src/cli/study/up-options.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { findBypass } from '../../../../src/study/fidelity/trainer-command.ts'
import {
  copyFrozenCode,
  freezeCode,
  frozenFolder,
  hasFrozenContents,
  listCode,
  manifestPath,
  verifyFrozenCode,
} from '../../../../src/study/frozen-code.ts'
import { runPaths } from '../../../../src/study/study-directory.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { temporaryFolder } from '../../cli/swarm/dry-up.ts'
import { withPython } from '../../model/trainer/line-trainer.ts'

const script = `
import importlib, os, medoid
model = {"w": [0.0]}
with medoid.join(model) as swarm:
    while swarm.receive():
        if swarm.round == 2:
            importlib.import_module(os.environ.get("HELPER", "json"))
        swarm.send()
`

async function frozenProject(t: TestContext) {
  const root = await realpath(await temporaryFolder(t))
  const scripts = ['code/train.py', 'other/train.py', 'site-packages/installed.py']
  const others = ['code/src/helper.py', 'code/.venv/pyvenv.cfg', 'code/.venv/python', 'code/rows.csv']
  for (const path of [...scripts, ...others, 'other/shared.py', 'other/activate.sh']) {
    await mkdir(dirname(join(root, path)), { recursive: true })
    await writeFile(join(root, path), scripts.includes(path) ? script : '')
  }
  await writeFile(join(root, 'code/run.sh'), `python3 ${root}/code/train.py`)
  await symlink(join(root, 'code'), join(root, 'alias'))
  await symlink(join(root, 'alias/train.py'), join(root, 'code/back.py'))
  await symlink('../other/train.py', join(root, 'code/out.py'))
  await symlink('../other/shared.py', join(root, 'code/shared.py'))
  const data = join(root, 'data')
  const listing = await listCode(join(root, 'code'), [join(root, 'code/rows.csv')])
  const digest = await freezeCode(data, listing)
  const { work } = runPaths(data, 1)
  return { root, data, listing, digest, work }
}

test('a command that names the original or a script elsewhere is found, and no other', async (t) => {
  const { root, data, listing, work } = await frozenProject(t)
  const find = (command: string) => findBypass(command.replaceAll('@', root), listing, work, { HERE: root })
  const originals = [
    ['python @/code/train.py', 'train.py'],
    [`python '@/alias'/"train.py"`, 'train.py'],
    ['python "$HERE/code/train.py"', 'train.py'],
    ['python ../../../../code/train.py', 'train.py'],
    ['cd @/code&&python train.py', '.'],
    ['PYTHONPATH=/usr:@/code/src python train.py', 'src'],
    ['docker run -v @/code:/app image', '.'],
  ] as const
  for (const [command, frozen] of originals) assert.equal(find(command)?.frozen, frozen, command)
  assert.deepEqual(find('python @/other/train.py'), { path: `${root}/other/train.py` })
  assert.deepEqual(find('python out.py'), { path: 'out.py' })
  for (const command of [
    '@/code/.venv/python ./train.py --rows @/code/rows.csv --out=@/other',
    '. @/other/activate.sh && python $PWD/train.py',
    'python @/other/shared.py train.py',
    'python back.py',
    'python -m src.helper',
  ])
    assert.equal(find(command), undefined, command)

  const flags = { data, trainer: `python ${root}/code/train.py` }
  assert.throws(() => checkTrainerCommand(flags, listing), /STUDY_UNFROZEN_CODE.*write train\.py/)
})

test('a Python script reports the ways that its command does not show', withPython, async (t) => {
  const { root, data, digest, work } = await frozenProject(t)
  await copyFrozenCode(data, digest, work)
  const isUnfrozen = async (command: string) => {
    const trainer = await startTrainer({
      command: `cd ${work} && ${command.replaceAll('@', root)}`,
      environment: { MEDOID_CODE: work },
      log: silentLog,
    })
    t.after(() => trainer.abort())
    for (const step of [1, 2]) await trainer.gradient({ step })
    return trainer.usage.isUnfrozen === true
  }
  const cases = {
    'HELPER=helper PYTHONPATH=$PYTHONPATH:@/code/src python3 train.py': true,
    'HELPER=shared python3 train.py': true,
    'PYTHONPATH=$PYTHONPATH:@/site-packages python3 -m installed': true,
    'sh run.sh': true,
    'HELPER=src.helper PYTHONPATH=$PYTHONPATH:@/code python3 back.py': false,
    'python3 -m cProfile train.py': false,
  }
  for (const [command, expected] of Object.entries(cases))
    assert.equal(await isUnfrozen(command), expected, command)
})

test('new code may differ in nothing but a link', async (t) => {
  const { root, data, work } = await frozenProject(t)
  await rm(join(root, 'code/back.py'))
  await symlink('src/helper.py', join(root, 'code/back.py'))
  const digest = await freezeCode(data, await listCode(join(root, 'code'), [join(root, 'code/rows.csv')]))
  await copyFrozenCode(data, digest, work)
  assert.equal(await realpath(join(work, 'back.py')), join(work, 'src/helper.py'))
})

test('litter changes no code, also where 0.5.0 has frozen it', async (t) => {
  const { root, data, listing, digest, work } = await frozenProject(t)
  const frozen = frozenFolder(data, digest)
  for (const name of ['.DS_Store', '._train.py', 'src/Thumbs.db', '.train.py.swp'])
    for (const folder of [frozen, listing.root]) await writeFile(join(folder, name), 'litter')
  await copyFrozenCode(data, digest, work)
  assert.ok(!(await readdir(work)).includes('.DS_Store'))
  const original = await listCode(join(root, 'code'), [join(root, 'code/rows.csv')])
  assert.equal(await freezeCode(data, original), digest)

  const manifest = `${toHex(sha256('older'))}  .DS_Store\n${await readFile(manifestPath(data, digest), 'utf8')}`
  const old = toHex(sha256(manifest))
  await writeFile(manifestPath(data, old), manifest)
  await rename(frozen, frozenFolder(data, old))
  await verifyFrozenCode(data, old)
  assert.ok(await hasFrozenContents(data, old, original))
  await writeFile(join(frozenFolder(data, old), 'json.py'), '')
  await assert.rejects(verifyFrozenCode(data, old), /STUDY_DAMAGED/)
})
