import assert from 'node:assert/strict'
import { appendFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Summary } from '../../../src/lab/stress/summary.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/** Site k adds k in each round. The founder is the largest site. */
const script = `
import medoid, os, pathlib
assert os.environ["MEDOID_MEMBERS"] == "4" and pathlib.Path("../beside.txt").exists()
checkpoint = pathlib.Path(f"checkpoint-{medoid.member}")
assert not checkpoint.exists()
medoid.common_statistics([[float(i)] for i in range(12)])
model = {"w": [0.0]}
labelled = {"labels": [medoid.member % 2] * 10, "scores": [0.5] * 10, "samples": 10}
with medoid.join(model, lambda: {"w": model["w"][0], "site": medoid.member, **labelled}) as swarm:
    while swarm.receive():
        model["w"][0] += medoid.member
        swarm.send(samples=300 if medoid.member == 1 else 100)
checkpoint.write_text("saved")
pathlib.Path("result.txt").write_text("rehearsed")
`

test('a stress test resumes, isolates its runs, and compares the same sites with true FedAvg', async () => {
  const project = join(await temporaryDirectory(), "a site's project")
  await mkdir(project)
  await writeFile(join(project, '../beside.txt'), '')
  await writeFile(join(project, 'result.txt'), 'real')
  await writeFile(join(project, 'train.py'), script)
  await new MedoidProcess(project, 'init', 's.yaml', '--script', '--set', 'training.steps=2').succeeds()
  const words = 'rehearse --stress --swarm s.yaml --out out --attack reverse:scale=10'.split(' ')
  const start = (...more: string[]) =>
    new MedoidProcess(project, ...words, '--trainer', 'python3 train.py', ...more)
  const rowsBy = async (metric: string) => {
    await start('--metric', `max:${metric}`, '--report', 'r.json').succeeds()
    const { summary }: { summary: Summary } = JSON.parse(await readFile(join(project, 'r.json'), 'utf8'))
    assert.deepEqual([summary.attacker, summary.honestSites], [1, [2, 3, 4]])
    return summary.rows
  }
  const refusal = async (...more: string[]) => {
    const refused = start(...more)
    assert.equal(await refused.ended(), 2)
    return refused.errors
  }

  assert.match(await refusal(), /--metric .* These are: balancedAccuracy, f1, w, site\./)
  const rows = await rowsBy('w')
  // Two rounds of (300 x + 100 (2 + 3 + 4)) / 600, where site 1 sends x = 1 or -10. Without it, the mean is 3.
  assert.deepEqual(
    rows.map(({ FedAvg }) => (typeof FedAvg === 'number' ? Number(FedAvg.toFixed(3)) : FedAvg)),
    [4, 'not run', 6, 6, -7],
  )
  const attacked = Number(rows.at(-1)?.medoid)
  assert.ok(attacked > 3.99 && attacked < 8.01, `${attacked} is outside the honest range`)
  assert.deepEqual(
    (await rowsBy('site')).map(({ medoid }) => medoid),
    [3, 3, 3, 3, 3],
  )

  const folders = (await readdir(join(project, 'out'), { withFileTypes: true })).filter((one) =>
    one.isDirectory(),
  )
  assert.equal(folders.length, 8, 'no finished run is repeated')

  // A script without PyTorch has no gradient.
  const added = start('--metric', 'max:w', '--attack', 'margin:claim=huge', '--report', 'r.json')
  await added.succeeds()
  const rehearsed = await readFile(join(project, 'out/medoid-honest/rehearsal.log'), 'utf8')
  for (const output of [added.output, rehearsed])
    assert.equal(output.match(/^advice: .*balanced loss/gm)?.length, 1)
  assert.match(added.output, /The strongest known attack was not tried.* The script gave no gradient/)
  const { summary, runs } = JSON.parse(await readFile(join(project, 'r.json'), 'utf8'))
  assert.deepEqual([summary.strongestAttack.tried, summary.attackerSees], [false, 'earlier rounds'])
  assert.deepEqual([runs.at(-2).gradient, runs.at(-2).isLate], ['none', undefined])
  assert.equal(await readFile(join(project, 'result.txt'), 'utf8'), 'real')
  assert.match(await refusal('--attacker', '2'), /COMMAND_INPUTS_CHANGED.*--attacker/)
  await appendFile(join(project, 'train.py'), '# edited')
  assert.match(await refusal(), /COMMAND_INPUTS_CHANGED.*train\.py/)
})
