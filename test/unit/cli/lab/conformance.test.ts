/** The output and exit code of medoid conformance. */
import assert from 'node:assert/strict'
import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { conformance } from '../../../../src/cli/lab/conformance.ts'
import { Screen } from '../../../../src/util/terminal/terminal.ts'

const input = [
  [1, 1, 1, 1, 1, 1, 1],
  [2, 2, 2, 2, 2, 2, 2],
  [3, 3, 3, 3, 3, 3, 3],
]
const right = {
  rule: 'median',
  n: 3,
  d: 7,
  f: 1,
  input,
  expected: [2, 2, 2, 2, 2, 2, 2],
  conformance: 'canonical',
}

let directory: string
before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'medoid-conformance-'))
})
after(() => rm(directory, { recursive: true }))

async function run(cases: readonly object[], json = false) {
  await writeFile(
    join(directory, 'a.json'),
    JSON.stringify(cases.map((one, i) => ({ id: `a-${i}`, ...right, ...one }))),
  )
  let text = ''
  const screen = new Screen({ write: (part: string) => (text += part) })
  const code = await conformance(
    directory,
    { kernels: 'reference', threads: 1, json },
    { screen, signal: new AbortController().signal },
  )
  return { code, lines: text.trimEnd().split('\n') }
}

test('if all cases pass, the last line has their number and the exit code is 0', async () => {
  const { code, lines } = await run([{}, {}])
  assert.equal(code, 0)
  assert.deepEqual(lines, ['on reference, 1 thread', '2 passed, 0 failed, 0 skipped'])
})

test('a failed case is listed with both values and their largest difference, and the exit code is 1', async () => {
  const { code, lines } = await run([{ expected: [2, 2, 2, 2, 2, 2, 9] }, {}])
  assert.equal(code, 1)
  assert.deepEqual(lines, [
    'failed: a-0 in a.json, canonical',
    '  ours      2, 2, 2, 2, 2, 2, ... (7 numbers)',
    '  expected  2, 2, 2, 2, 2, 2, ... (7 numbers)',
    '  farthest  number 6: ours 2, expected 9',
    'on reference, 1 thread',
    '1 passed, 1 failed, 0 skipped',
  ])
})

test('skipped cases are counted by reason', async () => {
  const { code, lines } = await run([{ conformance: 'informational' }, {}, { conformance: 'informational' }])
  assert.equal(code, 0)
  assert.match(lines[0] ?? '', /^skipped: 2 in a\.json: shows what an implementation does/)
  assert.equal(lines.at(-1), '1 passed, 0 failed, 2 skipped')
})

test('--json prints each case and the totals', async () => {
  const { lines } = await run([{ expected: ['NaN', 2, 2, 2, 2, 2, 2] }], true)
  const [one, counts] = lines.map((line) => JSON.parse(line) as Record<string, unknown>)
  assert.equal(one?.outcome, 'failed')
  assert.deepEqual(one?.expected, ['NaN', 2, 2, 2, 2, 2, 2])
  assert.deepEqual(counts, { passed: 0, failed: 1, skipped: 0 })
})

test('a folder of ONNX models is compared with the gradients of PyTorch', async () => {
  let text = ''
  const screen = new Screen({ write: (part: string) => (text += part) })
  const files = await mkdtemp(join(tmpdir(), 'medoid-gradients-'))
  for (const ending of ['onnx', 'json', 'bin'])
    await copyFile(
      new URL(`../../../fixtures/vectors/gradients/gemm-plain.${ending}`, import.meta.url),
      join(files, `gemm-plain.${ending}`),
    )
  await copyFile(
    new URL('../../../fixtures/vectors/gradients/tied.onnx', import.meta.url),
    join(files, 'tied.onnx'),
  )
  const options = { kernels: 'reference', threads: 1, json: false } as const
  const code = await conformance(files, options, { screen, signal: new AbortController().signal })
  await rm(files, { recursive: true })
  assert.equal(code, 1)
  assert.match(
    text,
    /^failed: tied: .*ENOENT.*\non onnxruntime on (?:cpu|wasm)\n1 passed, 1 failed, 0 skipped\n$/,
  )
})
