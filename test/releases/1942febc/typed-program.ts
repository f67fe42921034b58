/** Reads and writes lists in `config`. It compiles at 1942febc, and must compile unchanged. */
import type { SwarmInput, SwarmSettings } from './src/index.ts'

export const input: SwarmInput = { config: { lr: 0.1, widths: [64, 32] } }

export const widened = (settings: SwarmSettings): SwarmSettings => ({
  ...settings,
  config: { ...settings.config, widths: [128, 64] },
})

export const query = ({ config = {} }: SwarmSettings): string[] =>
  Object.values(config).flatMap((value) =>
    Array.isArray(value) ? value.map((item) => encodeURIComponent(item)) : encodeURIComponent(value),
  )
