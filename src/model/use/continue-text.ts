/** Continues texts with a language model. */
import { openUnpacked } from '../../data/formats/byte-source.ts'
import { tokenizerOf } from '../../data/kinds/tokenizer.ts'
import { requireFiles, textPattern } from '../../data/parts/find-files.ts'
import type { SampleFormat } from '../../data/shared-facts.ts'
import { type Random, seededRandom } from '../../util/prng.ts'
import type { Predictor } from './predictions.ts'

export interface TextOptions {
  /** The number of tokens to generate. */
  readonly length: number
  /** The seed for the random choice of tokens. */
  readonly seed: number
  readonly signal: AbortSignal
}

/**
 * Yields the continuation of each text file at `path`. For each new token, the model sees the last `window`
 * tokens. The token is drawn at random, with the probabilities that the model returns.
 *
 * @throws DATA_MISSING, DATA_UNREADABLE, DATA_BAD_TARGET
 */
export async function* continueText(
  predictor: Predictor,
  { settings, facts }: SampleFormat,
  path: string,
  { length, seed, signal }: TextOptions,
): AsyncGenerator<{ readonly file: string; readonly text: string }, void, undefined> {
  const { window } = settings
  const tokenizer = tokenizerOf(settings, facts)
  const { train, test } = await requireFiles(
    path,
    textPattern,
    'put the beginning of a text into a .txt file there',
  )
  for (const file of [...train, ...test]) {
    const random = seededRandom(seed, 'text')
    const tokens = tokenizer.encode(await endOf(file, 64 * window))
    const given = tokens.length
    while (tokens.length < given + length) {
      signal.throwIfAborted()
      const seen = tokens.slice(-window)
      // Fill the rest of the window with zeros. They do not matter, because the model only looks at earlier
      // tokens.
      const data = Int32Array.from({ length: window }, (_, i) => seen[i] ?? 0)
      const input = { name: 'tokens', type: 'int32', shape: [1, window], data } as const
      const outputs = await predictor.predict({ size: 1, inputs: [input] })
      const width = outputs.length / window
      const start = Math.max(0, seen.length - 1) * width
      tokens.push(drawToken(outputs.subarray(start, start + Math.min(width, tokenizer.size)), random))
    }
    yield { file, text: tokenizer.decode(tokens.slice(given)) }
  }
}

/** Returns the end of a text, at most `length` bytes, without the final line break. */
async function endOf(file: string, length: number): Promise<string> {
  const source = await openUnpacked(file)
  try {
    const start = Math.max(0, source.size - length)
    const text = new TextDecoder().decode(await source.read(start, source.size - start))
    return text.replace(/\r?\n$/, '')
  } finally {
    await source.close()
  }
}

function drawToken(logits: Float32Array, random: Random): number {
  const largest = logits.reduce((a, b) => Math.max(a, b))
  const weights = logits.map((logit) => Math.exp(logit - largest))
  let rest = random.uniform() * weights.reduce((a, b) => a + b, 0)
  for (const [token, weight] of weights.entries()) {
    rest -= weight
    if (rest < 0) return token
  }
  // Because of rounding, no token was chosen. Return the most likely one, whose weight is 1.
  return weights.indexOf(1)
}
