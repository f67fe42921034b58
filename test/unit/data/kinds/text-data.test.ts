import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { type DataSettings, dataSettings } from '../../../../src/data/data-settings.ts'
import { openTextData } from '../../../../src/data/kinds/text-data.ts'
import { tokenizerOf } from '../../../../src/data/kinds/tokenizer.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-text-'))
after(() => rm(directory, { recursive: true }))

async function opened(settings: Partial<DataSettings>) {
  const whole = dataSettings.parse({ kind: 'text', ...settings })
  const data = await openTextData(whole, directory, {})
  const facts = combineSummaries([data.summary], 0)
  return { data, tokenizer: tokenizerOf(whole, facts), ...(await data.open(facts)) }
}

const text = 'In the beginning God created the heaven and the earth. '.repeat(20)

for (const tokens of ['bytes', 'characters', 'words'] as const)
  test(`windows of ${tokens} are parts of the text, and the targets are one token further`, async () => {
    await writeFile(join(directory, 'a.txt'), text)
    const {
      tokenizer,
      train,
      test: tested,
    } = await opened({ tokens, window: 8, holdout: 0.25, vocabulary: 300 })
    const all = tokenizer.encode(text)
    const split = Math.round(0.75 * all.length)
    assert.equal(train.size, split - 8)
    const samples = await train.read([0, 5, train.size - 1])
    const expected = [0, 5, train.size - 1].map((start) => all.slice(start, start + 9))
    assert.deepEqual(
      [...(samples.inputs[0]?.data ?? [])],
      expected.flatMap((part) => part.slice(0, 8)),
    )
    assert.deepEqual(
      [...(samples.target?.data ?? [])],
      expected.flatMap((part) => part.slice(1)),
    )
    assert.deepEqual(train.inputs[0]?.cardinalities, [tokenizer.size])
    // Windows to test on lie side by side, behind those to train on.
    const [first, second] = [await tested.read([0]), await tested.read([1])].map(
      ({ inputs }) => inputs[0]?.data,
    )
    assert.deepEqual([...(first ?? []), ...(second ?? [])], all.slice(split, split + 16))
    assert.equal(tested.size, Math.floor((all.length - split - 1) / 8))
    await train.close()
  })

test('a file in another encoding is left out and reported', async () => {
  await writeFile(join(directory, 'latin1.txt'), Buffer.from('Überall Ärger über Öl. '.repeat(50), 'latin1'))
  const { data, train } = await opened({ window: 4 })
  assert.match(data.train.unreadable[0]?.file ?? '', /latin1\.txt$/)
  assert.equal(data.train.samples, text.length)
  await train.close()
})
