/**
 * The signs of a fact's sketch. Python takes them from `random.Random(0)`, and swarms have signed such sketches. So this
 * is that generator: MT19937 (Matsumoto and Nishimura, 1998), seeded by `init_by_array([0])`.
 */

const stateLength = 624
const middle = 397

/** Yields 1 where Python's `random()` is below 0.5, and else -1. */
export function* sketchSigns(): Generator<1 | -1, never> {
  const state = seededState()
  for (;;) {
    twist(state)
    // `random()` takes two words, and only the top bit of the first one decides.
    for (let i = 0; i < stateLength; i += 2) yield temper(wordAt(state, i)) >= 0 ? 1 : -1
  }
}

const wordAt = (state: Int32Array, position: number) => state[position % stateLength] as number

const scrambled = (word: number, factor: number) => Math.imul(word ^ (word >>> 30), factor)

function seededState(): Int32Array {
  const state = new Int32Array(stateLength)
  state[0] = 19_650_218
  for (let i = 1; i < stateLength; i++) state[i] = scrambled(wordAt(state, i - 1), 1_812_433_253) + i

  let position = 1
  const mix = (factor: number, term: number) => {
    state[position] = (wordAt(state, position) ^ scrambled(wordAt(state, position - 1), factor)) + term
    if (++position < stateLength) return
    state[0] = wordAt(state, stateLength - 1)
    position = 1
  }
  for (let i = 0; i < stateLength; i++) mix(1_664_525, 0)
  for (let i = 1; i < stateLength; i++) mix(1_566_083_941, -position)

  state[0] = 0x80000000
  return state
}

function twist(state: Int32Array): void {
  for (let i = 0; i < stateLength; i++) {
    const joined = (wordAt(state, i) & 0x80000000) | (wordAt(state, i + 1) & 0x7fffffff)
    state[i] = wordAt(state, i + middle) ^ (joined >>> 1) ^ (joined & 1 ? 0x9908b0df : 0)
  }
}

function temper(word: number): number {
  const first = word ^ (word >>> 11)
  const second = first ^ ((first << 7) & 0x9d2c5680)
  const third = second ^ ((second << 15) & 0xefc60000)
  return third ^ (third >>> 18)
}
