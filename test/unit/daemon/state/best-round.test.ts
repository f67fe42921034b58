import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openBestRound, parseBestMetric } from '../../../../src/daemon/state/best-round.ts'
import type { Evaluation } from '../../../../src/model/learner.ts'
import { silentLog } from '../../../../src/util/log.ts'

async function member(t: TestContext, metric: string) {
  const data = await mkdtemp(join(tmpdir(), 'medoid-best-'))
  t.after(() => rm(data, { recursive: true }))
  const warnings: string[] = []
  const log = { ...silentLog, warn: (message: string) => void warnings.push(message) }
  /** Each call is a new process. Returns the step of the kept model. */
  const measure = async (step: number, result: Partial<Evaluation>, isDiskFull = false, by = metric) => {
    const best = await openBestRound(data, parseBestMetric(by), log)
    await best.consider(
      step,
      { loss: Number.NaN, accuracy: Number.NaN, samples: 9, ...result },
      async (to) => {
        await writeFile(join(to, 'model'), `${step}`)
        if (isDiskFull) throw new Error('ENOSPC')
      },
    )
    const kept = best.report()
    if (kept) assert.equal(await readFile(join(kept.path, 'model'), 'utf8'), `${kept.step}`)
    return kept?.step
  }
  return { data, warnings, measure }
}

test('the first of the best rounds stays, across restarts, a crash and a full disk', async (t) => {
  const { data, warnings, measure } = await member(t, 'loss')
  const kept = []
  for (const [step, loss] of [0, 3, 2, 2, 4].entries()) kept.push(await measure(step, { loss }))
  assert.deepEqual([kept, warnings], [[undefined, 1, 2, 2, 2], []])
  await rename(join(data, 'best-loss'), join(data, '.replaced-best-loss'))
  assert.equal(await measure(5, { loss: 3 }), 2)
  assert.equal(await measure(6, { loss: 1 }, true), 2)
  assert.equal(await measure(7, { loss: 1, samples: 5 }), 7)
  assert.match(warnings.join('\n'), /^the best round could not be saved\n.*on 9 samples, and round 7 on 5/)
  assert.deepEqual(await readdir(data), ['best-loss'])
  await writeFile(join(data, 'best-loss/best.json'), '{')
  assert.equal(await measure(8, { loss: 9 }), 8)
  const aside = /damaged.* is in (\S+)\.$/.exec(warnings.join())?.[1] ?? ''
  assert.equal(await readFile(join(aside, 'model'), 'utf8'), '7')
})

test("a script's metric needs a direction, and counts only from an evaluation", async (t) => {
  for (const text of ['wer', 'max:', ''])
    assert.throws(() => parseBestMetric(text), { code: 'DAEMON_BAD_METRIC' })
  const { data, warnings, measure } = await member(t, 'max:val/iou')
  const result = (metrics: Record<string, number>, source: 'evaluation' | 'training' = 'evaluation') => ({
    fromScript: { source, metrics },
  })
  assert.equal(await measure(1, result({ iou: 1 })), undefined)
  assert.match(warnings.join(), /round 1 has iou\./)
  assert.equal(await measure(2, result({ 'val/iou': 0.2 })), 2)
  assert.equal(await measure(3, result({ 'val/iou': 0.9 }, 'training')), 2)
  assert.equal(await measure(4, result({ 'val/iou': 0.3 })), 4)
  assert.deepEqual(await readdir(data), ['best-val_iou'])
})

test("a better round keeps the user's files in the folder, and a copy beside it", async (t) => {
  const { data, measure } = await member(t, 'loss')
  await measure(1, { loss: 2 })
  await writeFile(join(data, 'best-loss/notes.txt'), 'mine')
  await cp(join(data, 'best-loss'), join(data, 'best-loss.old'), { recursive: true })
  assert.equal(await measure(2, { loss: 1 }), 2)
  assert.equal(await readFile(join(data, 'best-loss/notes.txt'), 'utf8'), 'mine')
  assert.equal(await readFile(join(data, 'best-loss.old/model'), 'utf8'), '1')
})

test('the best round outlives a crash of 0.3.0 between its renames', async (t) => {
  const { data, measure } = await member(t, 'loss')
  await measure(1, { loss: 1 })
  await rename(join(data, 'best-loss'), join(data, 'best-loss.old'))
  await mkdir(join(data, 'best-loss.new'))
  assert.equal(await measure(2, { loss: 2 }), 1)
})

for (const [next, isOld] of [
  ['min:a/b', false],
  ['min:a/b', true],
  ['max:a_b', false],
] as const)
  test(`a round that ${isOld ? '0.3.0' : 'was'} kept by max:a/b does not compete by ${next}`, async (t) => {
    const { data, warnings, measure } = await member(t, 'max:a/b')
    const result = (value: number) =>
      ({ fromScript: { source: 'evaluation', metrics: { 'a/b': value, a_b: 0 } } }) as const
    await measure(4, result(4))
    if (isOld) {
      await writeFile(join(data, 'best-a_b/best.json'), '{"metric":"a/b","step":4,"value":4,"samples":9}')
      await writeFile(join(data, 'options.json'), '{"other":{"best":"max:a/b"}}')
    }
    assert.equal(await measure(0, result(0), false, next), undefined)
    assert.equal(await measure(5, result(5), false, next), 5)
    const aside = /chosen by max:a\/b.* is in (\S+)\.$/.exec(warnings.join())?.[1] ?? ''
    assert.equal(await readFile(join(aside, 'model'), 'utf8'), '4')
  })

test('a worse round does not replace a folder that cannot be read for a moment', async (t) => {
  const { data, measure } = await member(t, 'loss')
  await measure(1, { loss: 1 })
  const best = await openBestRound(data, parseBestMetric('loss'), silentLog)
  await rename(join(data, 'best-loss'), join(data, 'away'))
  await symlink('best-loss', join(data, 'best-loss'))
  await best.consider(2, { loss: 2, accuracy: 0, samples: 9 }, async () => {})
  assert.equal(best.report()?.step, 1)
})
