/** Converts text to tokens and back. Tokens are bytes, characters, or parts of words (byte-pair encoding). */
import type { DataSettings } from '../data-settings.ts'
import { dataError } from '../errors.ts'
import { type DataSummary, sortTerms } from '../shared-facts.ts'

export interface Tokenizer {
  /** The number of different tokens. Each token is an integer from 0 to `size` - 1. */
  readonly size: number
  /** Converts a text to tokens. The caller may split a long text between words, and encode each piece separately. */
  encode(text: string): number[]
  decode(tokens: Iterable<number>): string
}

/**
 * Builds the tokenizer that the setting `tokens` selects. Its vocabulary comes from the word or character frequencies
 * on which the members have agreed, so all members get the same tokenizer.
 *
 * @throws DATA_BAD_TARGET if the members' texts have no character in common
 */
export function tokenizerOf({ tokens, vocabulary }: DataSettings, { words }: DataSummary): Tokenizer {
  if (tokens === 'bytes') return bytePairs([])
  if (tokens === 'words') return bytePairs(learnMerges(words, vocabulary - 256))
  const mostFrequent = [...words].sort(([, a], [, b]) => b - a).slice(0, vocabulary - 1)
  if (mostFrequent.length === 0)
    throw dataError({
      code: 'DATA_BAD_TARGET',
      target: 'text',
      reason: 'members have no character in common',
    })
  return characters(sortTerms(mostFrequent.map(([character]) => character)))
}

/**
 * Returns a tokenizer with one token per character of the alphabet, numbered from 1. Token 0 stands for all other
 * characters.
 */
function characters(alphabet: readonly string[]): Tokenizer {
  const tokenOf = new Map(alphabet.map((character, i) => [character, i + 1]))
  return {
    size: alphabet.length + 1,
    encode: (text) => Array.from(text, (character) => tokenOf.get(character) ?? 0),
    decode: (tokens) => Array.from(tokens, (token) => alphabet[token - 1] ?? '\ufffd').join(''),
  }
}

/** A merge of byte-pair encoding: the two tokens that are joined into a new token. */
export type Merge = readonly [number, number]

/**
 * Returns a tokenizer for byte-pair encoding. Its first 256 tokens are the bytes, so it can encode every text. Each
 * merge adds a token.
 */
function bytePairs(merges: readonly Merge[]): Tokenizer {
  const ranks = new Map(merges.map(([a, b], i) => [pairKey(a, b), i]))
  const bytesOf: number[][] = Array.from({ length: 256 }, (_, byte) => [byte])
  for (const [a, b] of merges) bytesOf.push([...(bytesOf[a] ?? []), ...(bytesOf[b] ?? [])])
  const known = new Map<string, readonly number[]>()
  const encodeWord = (word: string): readonly number[] => {
    const before = known.get(word)
    if (before) return before
    const tokens = mergeAll([...new TextEncoder().encode(word)], ranks)
    if (known.size < 100_000) known.set(word, tokens)
    return tokens
  }
  return {
    size: bytesOf.length,
    encode: (text) =>
      merges.length === 0 ? [...new TextEncoder().encode(text)] : splitIntoWords(text).flatMap(encodeWord),
    decode: (tokens) =>
      new TextDecoder().decode(Uint8Array.from(Array.from(tokens).flatMap((token) => bytesOf[token] ?? []))),
  }
}

const pairKey = (a: number, b: number) => a * 2 ** 20 + b

/** Returns the tokens of a word after all merges, which are applied in the order in which they were learnt. */
function mergeAll(tokens: number[], ranks: ReadonlyMap<number, number>): number[] {
  for (;;) {
    let best: number | undefined
    for (let i = 0; i + 1 < tokens.length; i++) {
      const rank = ranks.get(pairKey(tokens[i] ?? 0, tokens[i + 1] ?? 0))
      if (rank !== undefined && (best === undefined || rank < best)) best = rank
    }
    if (best === undefined) return tokens
    for (let i = 0; i + 1 < tokens.length; i++)
      if (ranks.get(pairKey(tokens[i] ?? 0, tokens[i + 1] ?? 0)) === best) tokens.splice(i, 2, 256 + best)
  }
}

/**
 * Splits text into words, numbers, punctuation and white space, as GPT-2 does. A single space belongs to the word,
 * number or punctuation after it. No token crosses these boundaries.
 */
const wordPattern = / ?\p{L}+| ?\p{N}+| ?[^\s\p{L}\p{N}]+|\s+(?!\S)|\s+/gu

export function splitIntoWords(text: string): string[] {
  return text.match(wordPattern) ?? []
}

/**
 * Trains byte-pair encoding: merges the most frequent pair of adjacent tokens into a new token, up to `count` times.
 * Ties go to the pair with the lower token ids.
 * Source: Sennrich, Haddow, Birch, "Neural machine translation of rare words with subword units", 2016.
 */
export function learnMerges(words: ReadonlyMap<string, number>, count: number): Merge[] {
  const texts = Array.from(words, ([word, share]) => ({
    tokens: [...new TextEncoder().encode(word)],
    // The weights are whole numbers, so that their sums do not depend on the order of addition.
    weight: Math.round(share * 1e9),
  }))
  const weights = new Map<number, number>()
  const places = new Map<number, Set<number>>()
  const add = (i: number, sign: 1 | -1) => {
    const { tokens, weight } = texts[i] ?? { tokens: [], weight: 0 }
    for (let j = 0; j + 1 < tokens.length; j++) {
      const key = pairKey(tokens[j] ?? 0, tokens[j + 1] ?? 0)
      weights.set(key, (weights.get(key) ?? 0) + sign * weight)
      if (sign === 1) places.set(key, (places.get(key) ?? new Set()).add(i))
    }
  }
  for (const i of texts.keys()) add(i, 1)
  const merges: Merge[] = []
  while (merges.length < count) {
    let best = -1
    let most = 0
    for (const [key, weight] of weights)
      if (weight > most || (weight === most && weight > 0 && key < best)) [best, most] = [key, weight]
    if (best === -1) break
    const merge = [Math.floor(best / 2 ** 20), best % 2 ** 20] as const
    const token = 256 + merges.length
    merges.push(merge)
    for (const i of places.get(best) ?? []) {
      add(i, -1)
      const tokens = texts[i]?.tokens ?? []
      for (let j = 0; j + 1 < tokens.length; j++)
        if (tokens[j] === merge[0] && tokens[j + 1] === merge[1]) tokens.splice(j, 2, token)
      add(i, 1)
    }
    weights.delete(best)
    places.delete(best)
  }
  return merges
}
