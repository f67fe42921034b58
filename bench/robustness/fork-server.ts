/** Starts Python scripts from an interpreter that has imported PyTorch already. That import costs more than a small run. */
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { quoteWord } from '../../src/util/shell-command.ts'
import { python, pythonEnvironment, scriptPath } from './python.ts'

export class ForkServer {
  readonly #socket: string
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #lines: AsyncIterator<string>
  readonly #closed: Promise<unknown>

  /**
   * @param folder a private folder for the socket
   * @param modules the modules to import. `medoid` must not be among them, because it reads its member's environment
   */
  constructor(folder: string, modules: readonly string[]) {
    this.#socket = join(folder, 'socket')
    this.#child = spawn(python, ['-u', scriptPath('fork_server.py'), this.#socket, ...modules], {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: pythonEnvironment,
    })

    // After either error the output ends, and `cpuSeconds` fails.
    for (const emitter of [this.#child, this.#child.stdin])
      emitter.on('error', ({ message }: Error) => console.error(message))
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve))
  }

  /** Returns a shell command that runs a file of the folder `scripts`. It works once `cpuSeconds` has answered. */
  command(script: string, words: readonly string[]): string {
    const client = [python, '-I', '-S', scriptPath('fork_client.py'), this.#socket]
    return [...client, scriptPath(script), ...words].map((word) => quoteWord(word)).join(' ')
  }

  /** Waits until no script runs, and returns the CPU time of all scripts so far. */
  async cpuSeconds(): Promise<number> {
    this.#child.stdin.write('\n')
    const { done, value } = await this.#lines.next()
    if (done)
      throw new Error('Python has ended. PYTHON must name an interpreter with the packages of the task.')
    return Number(value)
  }

  async close(): Promise<void> {
    this.#child.stdin.end()
    await this.#closed
  }
}
