/** Notices a script that keeps failing. One that trains well may still fail in each evaluation, and the reverse. */
import type { CodedError } from '../../util/coded-error.ts'
import { modelError } from '../errors.ts'

type Request = 'train' | 'evaluate'

export class RepeatedFailures {
  /** The failures since the last answer to each kind of request. */
  readonly #since = new Map<Request, { readonly count: number; readonly reason: string }>()
  #request: Request = 'train'

  /** A single failure is left to the log, because the restart may cure it. */
  get warnings(): CodedError[] {
    return [...this.#since].flatMap(([request, { count, reason }]) =>
      count > 1 ? modelError({ code: 'MODEL_TRAINER_KEEPS_FAILING', request, count, reason }) : [],
    )
  }

  noteRequest(request: Request): void {
    this.#request = request
  }

  noteAnswer(): void {
    this.#since.delete(this.#request)
  }

  /** A failed restart counts for the request that has caused it. */
  add({ message }: CodedError): void {
    const count = (this.#since.get(this.#request)?.count ?? 0) + 1
    this.#since.set(this.#request, { count, reason: message })
  }
}
