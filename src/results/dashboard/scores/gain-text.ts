/** Formats a model's gain over another. */
import type { ModelGain } from '../../scores/site-gain.ts'

/** Returns a gain with its interval, in the precision of the metric's values. */
export function formatGain(
  found: Pick<ModelGain, 'values' | 'gain' | 'interval'> | null | undefined,
): string {
  if (!found) return ''
  const size = Math.max(...found.values.map(Math.abs)) || 1
  const digits = Math.min(12, Math.max(0, 2 - Math.floor(Math.log10(size * (1 - 1e-9)))))
  const signed = (value: number) => `${value < 0 ? '' : '+'}${value.toFixed(digits)}`
  return `${signed(found.gain)}${found.interval ? ` (${found.interval.map(signed).join(' to ')})` : ''}`
}
