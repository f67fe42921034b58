import fc from 'fast-check'
import type { Life } from '../life.ts'

/** Something that an operator does. It first brings the swarm into the state that it needs, so few draws are wasted. */
export interface Action<Choice = unknown> {
  /** How often it is drawn, relative to the others. */
  readonly weight: number
  /** Plain JSON, so that a sequence can be printed and replayed. */
  readonly choices: fc.Arbitrary<Choice>
  isPossible?(life: Life): boolean
  run(life: Life, choice: Choice): Promise<void>
}

export const action = <Choice>(definition: Action<Choice>): Action => definition

export const anyMember = fc.nat(2)
export const hasScript = ({ setup }: Life) => setup.kind === 'script'
