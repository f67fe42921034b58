/** Reads and changes the parameter `ramps` in the setting `model`, as in `table:hidden=128,ramps=24`. */
import { splitName } from '../../util/parameter.ts'

/** Returns the pairs `name=value` of the built-in model `table`. Undefined for any other model. */
function pairsOf(model: string | number): string[] | undefined {
  const { name, parameters } = splitName(`${model}`)
  return name === 'table' ? parameters.split(',').filter(Boolean) : undefined
}

const nameOf = (pair: string) => pair.split('=', 1).join().trim()

/** Returns the value that `model` states for a parameter of `table`, if it states one. */
export function tableParameter(model: string | number, name: 'layers' | 'ramps'): number | undefined {
  const pair = pairsOf(model)?.find((one) => nameOf(one) === name)
  return pair === undefined ? undefined : Number(pair.slice(pair.indexOf('=') + 1))
}

export const hasRamps = (model: string | number): boolean => (tableParameter(model, 'ramps') ?? 0) > 0

/**
 * Returns the model `table` with this number of ramps, and any other model unchanged. For 0, the text omits the
 * parameter and its limit.
 */
export function withRamps(model: string, ramps: number): string {
  const others = pairsOf(model)?.filter((pair) => !nameOf(pair).startsWith('ramps'))
  if (others === undefined || (ramps === 0 && tableParameter(model, 'ramps') === undefined)) return model
  const pairs = ramps === 0 ? others : [...others, `ramps=${ramps}`]
  return pairs.length === 0 ? 'table' : `table:${pairs.join(',')}`
}
