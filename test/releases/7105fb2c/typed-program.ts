/** Reads `config` as scalars. It compiles at 7105fb2c, and must compile unchanged. */
import type { SwarmInput, SwarmSettings } from './src/index.ts'

export const query = ({ config = {} }: SwarmSettings): string[] =>
  Object.values(config).map((value) => encodeURIComponent(value))

export const rate = ({ config }: SwarmInput): number | boolean | string | undefined => config?.lr
