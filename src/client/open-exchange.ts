/** Chooses the order of a wrapped model's weights. A swarm keeps the one with which it was founded. */
import type { ClientOptions } from './api.ts'
import { someOf } from './errors.ts'
import { TensorExchange } from './exchange.ts'
import { listTensors } from './model-tensors.ts'
import { warn } from './output.ts'

/** The swarm's signed digest of the frozen weights tells which order it has. @throws CLIENT_BAD_MODEL, CLIENT_BAD_VALUE */
export function openExchange(
  model: unknown,
  options: Omit<ClientOptions, 'evaluate' | 'validate'>,
): TensorExchange {
  const exchange = new TensorExchange(model, options)
  const wrapped = listTensors(model, options).filter(({ isWrapped }) => isWrapped)
  if (wrapped.length === 0 || fitsSwarm(exchange)) return exchange
  const earlier = new TensorExchange(model, { ...options, inCreationOrder: true })
  // Such a swarm has signed no digest.
  const isPlain = process.env.MEDOID_TENSORS === 'state_dict'
  const isRequested = process.env.MEDOID_WRAPPED_ORDER === 'creation'
  if (!isPlain && !isRequested && !fitsSwarm(earlier)) return exchange
  warn(
    `This swarm orders the weights of a wrapped model by their creation. Unless all sites build or load it in the same way, ${someOf(wrapped.map(({ name }) => name))} may be swapped. A new swarm from medoid init --script prevents that, if its script reads earlier weights with loadWeights.`,
  )
  return earlier
}

const fitsSwarm = ({ description: { frozen = 'none' } }: TensorExchange) =>
  (process.env.MEDOID_FROZEN ?? '').split(' ').includes(frozen)
