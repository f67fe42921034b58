/** Follows a page of the manual as its reader would: saves its files, and types its commands into one shell. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../../harness/markdown.ts'
import { temporaryDirectory } from '../e2e/daemons.ts'

export interface Block {
  readonly language: string
  readonly code: string
}

/** Returns all fenced blocks of a page, also those in lists and quotations. */
export function blocksOf(page: string): Block[] {
  const text = readFileSync(join(root, page), 'utf8')
  const blocks = text.matchAll(/^[ >]*(```+|~~~+)([^\n]*)\n(.*?)^[ >]*\1$/gms)
  return Array.from(blocks, ([, , language = '', code = '']) => ({ language, code }))
}

/** A block that is a file begins with a comment that names it. */
export const fileNameOf = ({ code }: Block) => /^(?:\/\/|#) ([\w-]+\.\w+)/.exec(code)?.[1]

/** Returns an empty project in which `npx medoid`, `npx node` and imports of medoid work, as they do in a clone. */
export async function makeReaderFolder(): Promise<string> {
  const folder = await temporaryDirectory()
  const links = { medoid: root, '.bin/medoid': join(root, 'bin/medoid.js'), '.bin/node': process.execPath }
  for (const [name, target] of Object.entries(links)) {
    const path = join(folder, 'node_modules', name)
    mkdirSync(dirname(path), { recursive: true })
    symlinkSync(target, path)
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module' }))
  return folder
}

/**
 * Runs the blocks in order, and returns their output. Each must be commands, a file that a later command uses, or a
 * sample of the output, in which only the numbers may differ.
 */
export async function follow(
  blocks: readonly Block[],
  folder: string,
  signal: AbortSignal,
  shell: Shell = 'bash',
): Promise<string> {
  const script = blocks.map((block, i) => commandsOf(block, blocks.slice(i + 1))).join('')
  const printed = await runShell(shell, script, folder, signal)
  const shapeOf = (text: string) => text.replace(/\d+(?:\.\d+)?/g, '0').replace(/ +/g, ' ')
  for (const { code } of blocks.filter(({ language }) => language === 'text'))
    assert.ok(shapeOf(printed).includes(shapeOf(code.trim())), `No command printed:\n${code}\n${printed}`)
  return printed
}

function commandsOf(block: Block, later: readonly Block[]): string {
  if (block.language === 'sh') return block.code
  if (block.language === 'text') return ''
  const name = fileNameOf(block)
  const isUsed = name && later.some(({ language, code }) => language === 'sh' && code.includes(name))
  assert.ok(
    isUsed,
    `No command runs this block. Name its file in the first line, and use that file:\n${block.code}`,
  )
  return `cat > ${name} <<'END_OF_FILE'\n${block.code}END_OF_FILE\n`
}

/** The shell ignores the failure of a command in the background. So a failing `npx` ends the whole process group. */
const preamble = `exec 2>&1
set -eo pipefail
npx() { command npx "$@" || { echo "npx $* ended with $?"; kill -KILL 0; }; }
`

/**
 * zsh is unconfigured and interactive, as in a new terminal on macOS, where it knows no comments. It keeps its jobs in
 * its own process group and at its own priority, and prints no prompts.
 */
const shellOptions = {
  bash: [],
  zsh: ['-f', '-i', '--no-monitor', '--no-bg-nice', '--no-zle', '--no-prompt-sp', '--no-prompt-cr'],
} as const

type Shell = keyof typeof shellOptions

async function runShell(name: Shell, script: string, cwd: string, signal: AbortSignal): Promise<string> {
  const shell = spawn(name, shellOptions[name], {
    cwd,
    env: {
      ...process.env,
      PS1: '',
      PS2: '',
      npm_config_offline: 'true',
      npm_config_update_notifier: 'false',
    },
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true,
  })
  // The shell reads the whole group before it runs a command, so no command can consume the later lines.
  shell.stdin.end(`${preamble}{\ntrue\n${script}\n} < /dev/null\n`)

  const endGroup = () => {
    try {
      if (shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL')
    } catch {
      // All its processes have ended.
    }
  }
  signal.addEventListener('abort', endGroup)
  shell.once('exit', endGroup)
  const [pieces, [code]] = await Promise.all([
    shell.stdout.setEncoding('utf8').toArray(),
    once(shell, 'exit'),
  ])
  signal.removeEventListener('abort', endGroup)
  const printed = pieces.join('')
  assert.equal(code, 0, [printed, ...readLogs(cwd)].join('\n'))
  return printed
}

/** Returns the output that the commands have redirected to files. */
export function readLogs(folder: string): string[] {
  return globSync(['*.log', '*/*.log'], { cwd: folder }).map((name) =>
    readFileSync(join(folder, name), 'utf8'),
  )
}

/** Returns medoid's warnings, both printed and logged. */
export const warningsIn = (text: string): string[] => text.match(/^(?:warning|[\d:]+ warn)\b.*/gm) ?? []

/** Returns the number in the first group of each match. */
export const figuresIn = (text: string, pattern: RegExp): number[] =>
  Array.from(text.matchAll(pattern), ([, figure]) => Number(figure))
