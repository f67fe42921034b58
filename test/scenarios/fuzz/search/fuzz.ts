/**
 * Coverage-guided fuzzing: `npm run fuzz -- [--seconds 60] [--keep] [TARGET...]`, in processor seconds for each target.
 * An input that throws, hangs or exhausts memory is added to the corpus, so the unit tests fail until the defect is fixed.
 * `--keep` also adds a few of the inputs that reached new code.
 *
 * The coverage comes from V8. Jazzer.js is not used, because its binary needs a newer glibc than Debian 12 has.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { corpusFile, readCorpus, targetNames } from '../corpus.ts'

const hangMs = 30_000

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '60' }, keep: { type: 'boolean', default: false } },
})
if (!(Number(values.seconds) > 0))
  throw new Error(`--seconds must be a positive number, not "${values.seconds}".`)

async function fuzzTarget(name: string, folder: string): Promise<void> {
  const current = join(folder, 'current')
  const search = fork(new URL('search.ts', import.meta.url), [name, values.seconds, folder], {
    execArgv: ['--max-old-space-size=768', '--no-warnings'],
    env: { ...process.env, TMPDIR: folder, NODE_DISABLE_COMPILE_CACHE: '1' },
  })
  const watchdog = setInterval(() => {
    if (existsSync(current) && Date.now() - statSync(current).mtimeMs > hangMs) search.kill('SIGKILL')
  }, 1_000)
  const [code] = await once(search, 'exit')
  clearInterval(watchdog)
  if (code === 0) {
    if (values.keep) appendFileSync(corpusFile(name), readFileSync(join(folder, 'best')))
    return
  }
  const input = readFileSync(current)
  const what = search.killed ? 'a hang' : 'a crash'
  if (!readCorpus(name).some((known) => known.equals(input)))
    appendFileSync(corpusFile(name), `# found ${what}\n${input.toString('base64')}\n`)
  console.log(
    `${name}: FAILED with ${what}. The input is now in ${relative('.', fileURLToPath(corpusFile(name)))}, so it runs at every start.\n` +
      `Repeat it with: npm run fuzz -- ${name}`,
  )
  process.exitCode = 1
}

for (const name of positionals.length > 0 ? positionals : targetNames) {
  if (!targetNames.includes(name))
    throw new Error(`There is no target "${name}". Choose from: ${targetNames.join(', ')}`)
  const folder = mkdtempSync(join(tmpdir(), 'medoid-fuzz-'))
  await fuzzTarget(name, folder).finally(() => rmSync(folder, { recursive: true }))
}
