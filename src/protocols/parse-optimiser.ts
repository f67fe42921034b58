/** The setting `agreement.serverOptimiser`: `none`, `nesterov:momentum=0.3` or `adam:rate=0.01`. */
import { agreementError } from '../agreement/errors.ts'
import { printable } from '../util/coded-error.ts'
import {
  badParameterSentence,
  between,
  type ParameterSet,
  type ParameterValues,
  readParameters,
  splitName,
} from '../util/parameter.ts'

// Founders sign the text as it is written. So these defaults, and the meaning of `auto`, change stopped runs too.
const nesterovParameters = { momentum: between(0, 0.99, 0.3), decay: between(0, 1, 0.3) }

/** The defaults of `beta1`, `beta2` and `epsilon` are those of Reddi et al., "Adaptive Federated Optimization". */
const adamParameters = {
  rate: between(1e-9, 10, 0.01),
  beta1: between(0, 0.9999, 0.9),
  beta2: between(0, 0.9999, 0.99),
  epsilon: between(1e-12, 1, 0.001),
}

export type NesterovSettings = ParameterValues<typeof nesterovParameters>
export type ServerAdamSettings = ParameterValues<typeof adamParameters>

/** An optimiser with values for all its parameters. `text` names all of them. */
export type ServerOptimiser = { readonly text: string } & (
  | ({ readonly kind: 'nesterov' } & NesterovSettings)
  | ({ readonly kind: 'adam' } & ServerAdamSettings)
)

/** Returns undefined for `none`. @throws AGREEMENT_BAD_OPTIMISER */
export function parseServerOptimiser(text: string): ServerOptimiser | undefined {
  const { name: kind, parameters: written } = splitName(text)
  const refuse = (reason: string): never => {
    throw agreementError({ code: 'AGREEMENT_BAD_OPTIMISER', optimiser: text, reason })
  }
  const read = <P extends ParameterSet>(parameters: P) => {
    const { values } = readParameters(parameters, written, (problem) =>
      refuse(
        problem.kind === 'value'
          ? `${problem.name} is "${printable(problem.value, 40)}". Use ${problem.allowed}.`
          : badParameterSentence(kind, problem.pair, problem.known),
      ),
    )
    const pairs = Object.entries(values).map(([name, value]) => `${name}=${value}`)
    return { ...values, text: `${kind}:${pairs.join(',')}` }
  }
  if (kind === 'nesterov') return { kind, ...read(nesterovParameters) }
  if (kind === 'adam') return { kind, ...read(adamParameters) }
  if (kind !== 'none') return refuse('there is no such optimiser. Choose none, nesterov or adam.')
  read({})
  return undefined
}

/** Returns how many vectors of the model's length the optimiser carries from round to round. */
export function stateVectorCount(optimiser: ServerOptimiser | undefined): number {
  if (optimiser === undefined) return 0
  if (optimiser.kind === 'adam') return 2
  return optimiser.momentum > 0 ? 1 : 0
}

/**
 * Returns a phase for each vector of the state on which members must agree, whenever they agree on models.
 *
 * Under Nesterov momentum, differences between members fade by themselves (src/agreement/PROOFS.md 13). Adam divides by
 * the size of the updates, so it can amplify a difference for ever.
 */
export function agreedStatePhases(optimiser: ServerOptimiser | undefined): readonly string[] {
  return optimiser?.kind === 'adam' ? ['first-moment', 'second-moment'] : []
}

/** Whether the swarm needs gap-guard.ts. Without attackers, nobody keeps a gap open. */
export function guardsMomentum({
  serverOptimiser,
  f,
}: {
  readonly serverOptimiser?: ServerOptimiser | undefined
  readonly f: number
}): boolean {
  return serverOptimiser?.kind === 'nesterov' && serverOptimiser.momentum > 0 && f > 0
}
