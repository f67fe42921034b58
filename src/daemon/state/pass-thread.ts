/** The main thread's side of pass-worker.ts. */
import { Worker } from 'node:worker_threads'
import { siblingModule } from '../../util/module-file.ts'
import type { PassReply, PassRequest } from './pass-messages.ts'

export class PassThread {
  // The passes keep almost nothing on the heap.
  readonly #worker = new Worker(siblingModule(import.meta.url, 'pass-worker'), {
    resourceLimits: { maxYoungGenerationSizeMb: 3 },
  })
  /** The callers that wait, in the order of their requests. */
  readonly #waiting: ((reply: PassReply) => void)[] = []
  #ended: PassReply | undefined

  constructor() {
    this.#worker.on('message', (reply: PassReply) => {
      this.#waiting.shift()?.(reply)
      if (this.#waiting.length === 0) this.#worker.unref()
    })
    this.#worker.on('error', ({ message }: Error) => {
      this.#ended = { failure: message }
    })
    this.#worker.on('exit', (code) => {
      this.#ended ??= { failure: `the thread of the passes has ended with code ${code}` }
      for (const resolve of this.#waiting.splice(0)) resolve(this.#ended)
    })
    // An idle thread does not keep the process alive.
    this.#worker.unref()
  }

  /** Never rejects. */
  async run(name: string, input: unknown): Promise<PassReply> {
    if (this.#ended !== undefined) return this.#ended
    this.#worker.postMessage({ name, input } satisfies PassRequest)
    this.#worker.ref()
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  collectGarbage(): void {
    this.#worker.postMessage('collect' satisfies PassRequest)
  }

  /** Resolves when the thread uses no file any more. */
  async close(): Promise<void> {
    await this.#worker.terminate()
  }
}
