/** Replays the inputs that `npm run fuzz` has kept, among them all that once found a defect. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tableFormats } from '../../../src/data/tables/table-formats.ts'
import { readCorpus, targetNames } from './corpus.ts'
import type { TargetModule } from './target.ts'
import { isTableOf } from './targets/data.ts'

for (const name of targetNames)
  test(`${name}: every kept input is decoded or refused, and both happen`, async (t) => {
    const { fuzz, close } = (await import(`./targets/${name}.ts`)) as TargetModule
    t.after(() => close?.())
    const outcomes = new Set<boolean>()
    for (const input of readCorpus(name))
      await assert.doesNotReject(async () => outcomes.add(await fuzz(input)), input.toString('base64'))
    assert.equal(outcomes.size, 2)
  })

for (const format of tableFormats)
  test(`data: the fuzzer has a valid ${format.name} file to start from`, async () => {
    // The first byte of an input selects the decoder. Tables have the number 1.
    for (const input of readCorpus('data'))
      if (input[0] === 1 && (await isTableOf(format, input.subarray(1)))) return
    assert.fail(
      `add a small ${format.name} file: { printf '\\1'; cat FILE; } | base64 | tr -d '\\n' | awk 1 >> test/fixtures/fuzz-corpus/data.txt`,
    )
  })
