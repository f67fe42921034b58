/** A Python process that trains all sites of a task, for any number of runs. scripts/serve.py is the other end. */
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import { bytesOf } from '../../src/util/typed-array.ts'
import { python, pythonEnvironment, scriptPath } from './python.ts'

export interface Answer<Fields> {
  readonly fields: Fields
  readonly vector: Float32Array
}

export class PythonSites {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #pieces: AsyncIterator<Uint8Array>
  readonly #closed: Promise<unknown>
  #unread: Uint8Array = new Uint8Array()
  #lastCall: Promise<unknown> = Promise.resolve()

  /** @param task a module of the folder `scripts` */
  constructor(task: string, folder: string) {
    this.#child = spawn(python, ['-B', scriptPath('serve.py'), task, folder], {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: pythonEnvironment,
    })
    // After either error the output ends, and the waiting call fails.
    for (const emitter of [this.#child, this.#child.stdin])
      emitter.on('error', ({ message }: Error) => console.error(message))
    this.#pieces = this.#child.stdout[Symbol.asyncIterator]()
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve))
  }

  /** Python answers one call at a time. */
  call<Fields>(request: object, vector: Float32Array = new Float32Array()): Promise<Answer<Fields>> {
    const call = this.#lastCall.then(async () => {
      const text = Buffer.from(JSON.stringify(request))
      const lengths = Uint32Array.of(text.length, vector.byteLength)
      this.#child.stdin.write(Buffer.concat([bytesOf(lengths), text, bytesOf(vector)]))
      const [textBytes = 0, vectorBytes = 0] = new Uint32Array(await this.#read(8))
      const fields: Fields = JSON.parse(Buffer.from(await this.#read(textBytes)).toString())
      return { fields, vector: new Float32Array(await this.#read(vectorBytes)) }
    })
    this.#lastCall = call
    return call
  }

  async close(): Promise<void> {
    this.#child.stdin.end()
    await this.#closed
  }

  async #read(length: number): Promise<ArrayBuffer> {
    const bytes = new Uint8Array(length)
    let filled = 0
    while (filled < length) {
      if (this.#unread.length === 0) {
        const next = await this.#pieces.next()
        if (next.done)
          throw new Error('Python has ended. PYTHON must name an interpreter with the packages of the task.')
        this.#unread = next.value
      }
      const piece = this.#unread.subarray(0, length - filled)
      bytes.set(piece, filled)
      filled += piece.length
      this.#unread = this.#unread.subarray(piece.length)
    }
    return bytes.buffer
  }
}
