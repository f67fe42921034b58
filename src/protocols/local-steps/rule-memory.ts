import { firstCoordinates } from '../../agreement/combine-buffers.ts'
import type { AgreementRule } from '../../agreement/rule.ts'
import type { Mesh, PeerId } from '../../mesh/mesh.ts'
import type { Vector } from '../../util/stored-data.ts'
import type { RunOptions } from '../protocol.ts'

/** Other work gets a turn after this many blocks of coordinates. */
const blocksAtOnce = 128

/**
 * Carries a rule such as `history` from round to round. The memory is in no message and in no saved state, so it starts
 * anew with the process and with each roster. Nobody has to be trusted for it.
 */
export class RuleMemory {
  readonly #mesh: Mesh
  readonly #options: RunOptions
  #rule: AgreementRule

  constructor(mesh: Mesh, options: RunOptions) {
    this.#mesh = mesh
    this.#options = options
    this.#rule = options.rule
  }

  /** Adds a round to the memory, and returns the rule that combines its vectors. */
  async ruleFor(round: readonly { readonly peer: PeerId; readonly value: Vector }[]): Promise<AgreementRule> {
    const { f, buffers = 0 } = this.#options
    if (this.#rule.withRound === undefined) return this.#rule
    const parameters = round.map(
      ({ peer, value }) => [peer, firstCoordinates(value, value.length - buffers)] as const,
    )
    const work = this.#rule.withRound(new Map(parameters), f, this.#mesh.scratch)
    for (let blocks = 1; ; blocks++) {
      const next = work.next()
      if (next.done) {
        this.#rule = next.value
        return next.value
      }
      if (blocks % blocksAtOnce === 0) await this.#mesh.clock.sleep(1)
    }
  }
}
