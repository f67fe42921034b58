/**
 * Four members train a small GPT on the King James Bible, character by character. Each has a few pages from another part of the
 * book, and the test text comes from all over it. At the end the model writes a few lines.
 *
 *     npx node examples/own-data/text.ts [another text file]
 *
 * Debian and Ubuntu have the text, which is in the public domain, as the package bible-kjv.
 */
import { spawnSync } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { lacks, makeFolder, medoid } from '../command.ts'
import { type Example, runExample } from './run.ts'

const charactersOfMember = 20_000
const testLines = 100

export const exampleOn = (text: string): Example => ({
  settings: [
    'task.data=own',
    'model=gpt:layers=2,width=48',
    'data.kind=text',
    'data.tokens=characters',
    'data.window=32',
    'agreement.protocol=local-steps:local=20',
    'training.batch=16',
    'training.momentum=0',
    'training.optimiser.kind=adamw',
    'training.learningRate.rate=0.01',
    'training.learningRate.warmUp=2',
  ],
  figure: 'perplexity',

  async writeData(folder) {
    const write = async (name: string, content: string) => {
      await mkdir(join(folder, name))
      await writeFile(join(folder, name, 'book.txt'), content)
    }
    const lines = text.split('\n')
    const every = Math.max(10, Math.floor(lines.length / testLines))
    await write('test', lines.filter((_, i) => i % every === 0).join('\n'))
    const rest = lines.filter((_, i) => i % every !== 0).join('\n')
    const quarter = Math.floor(rest.length / 4)
    for (const member of [0, 1, 2, 3])
      await write(
        `member-${member}`,
        rest.slice(member * quarter).slice(0, Math.min(quarter, charactersOfMember)),
      )
  },
})

/** Returns the verses without their numbers, one on each line. */
export function readBible(): string {
  const { status, stdout } = spawnSync('bible', ['-f', 'gen1:1-rev22:21'], {
    encoding: 'utf8',
    maxBuffer: 2 ** 24,
  })
  if (status !== 0)
    lacks('The program bible cannot be run. Name a text file, or run: sudo apt-get install bible-kjv')
  return stdout.replace(/^\S+ /gm, '')
}

if (import.meta.main) {
  const file = process.argv[2]
  const text = file === undefined ? readBible() : await readFile(file, 'utf8')
  const folder = await makeFolder()
  await runExample(exampleOn(text), folder)
  const [beginning, prompt] = ['And the', join(folder, 'beginning.txt')]
  await writeFile(prompt, beginning)
  const written = await medoid(folder, 'predict', 'together/peer-1', prompt, '--length', '300')
  console.log(`\nThe swarm's model writes:\n\n${beginning}${written}`)
}
