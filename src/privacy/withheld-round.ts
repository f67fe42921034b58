/**
 * A mark beside a ledger, which says that no result of its latest charges has left the member. A restarted member may
 * then train that round again without paying again. The mark is not in the state directory, whose backup would bring it
 * back.
 */
import { readFile, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import * as z from 'zod'
import { parseCheckedJson, withChecksum } from '../util/checksums/json-checksum.ts'
import { syncDirectory, unlessAbsent, writeFileAtomic } from '../util/write-file.ts'
import { accessing } from './errors.ts'
import type { Ledger } from './ledger.ts'

const markSchema = z.object({
  swarm: z.string(),
  round: z.int(),
  /** The steps of the run whose results may have left the member. */
  released: z.int(),
})

export class WithheldRound {
  readonly #ledger: Ledger
  readonly #swarm: string
  readonly #path: string
  /** The steps that an earlier process has paid for, and that this one may compute. */
  #prepaid = 0
  #taken = 0
  #mayExist = true

  constructor(ledger: Ledger, swarm: string) {
    this.#ledger = ledger
    this.#swarm = swarm
    this.#path = join(dirname(ledger.path), `medoid-withheld-${basename(ledger.path)}.json`)
  }

  /** Call this before the training of `round`. @throws PRIVACY_LEDGER_FAILED */
  async begin(round: number): Promise<void> {
    const mark = JSON.stringify({ swarm: this.#swarm, round, released: this.#charged - this.#prepaid })
    this.#mayExist = true
    await accessing(this.#path, () => writeFileAtomic(this.#path, withChecksum(mark), { mode: 0o600 }))
  }

  /** Call this before anything that depends on a training leaves the member. @throws PRIVACY_LEDGER_FAILED */
  async release(): Promise<void> {
    this.#taken = 0
    if (!this.#mayExist) return
    await accessing(this.#path, async () => {
      await rm(this.#path, { force: true })
      await syncDirectory(dirname(this.#path))
    })
    this.#mayExist = false
  }

  /** Call this if a restart has lost the training of `round`. @throws PRIVACY_LEDGER_FAILED */
  async reclaim(round: number): Promise<void> {
    const text = await accessing(this.#path, () => readFile(this.#path, 'utf8').catch(unlessAbsent))
    const mark = parseMark(text ?? '')
    if (mark?.swarm === this.#swarm && mark.round === round)
      this.#prepaid = Math.max(0, this.#charged - mark.released)
  }

  /** Returns false if `steps` more steps must be charged. */
  takePrepaid(steps: number): boolean {
    if (this.#prepaid < steps) return false
    this.#prepaid -= steps
    this.#taken += steps
    return true
  }

  /** Gives up the prepaid steps. Returns how many of them this round has taken already, which must be charged now. */
  forfeit(): number {
    const taken = this.#taken
    this.#prepaid = 0
    this.#taken = 0
    return taken
  }

  get #charged(): number {
    return this.#ledger.runOf(this.#swarm)?.charged ?? 0
  }
}

/** A damaged mark counts as none, which costs budget but no privacy. */
function parseMark(text: string): z.infer<typeof markSchema> | undefined {
  try {
    return markSchema.parse(parseCheckedJson(text))
  } catch {
    return undefined
  }
}
