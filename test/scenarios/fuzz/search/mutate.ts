/** Random changes to an input, in the manner of AFL. */
import { randomInt } from 'node:crypto'

const maxInputBytes = 8_192

/** Extreme integers, varints and floats, in both byte orders. */
const numbers = [
  '00',
  '01',
  '7f',
  '80',
  'ff',
  'ffff',
  '00000000',
  'ffffffff',
  'ffffff7f',
  'ffff7f7f',
  '0000807f',
  'ffffffff07',
  'ffffffffffffffffff01',
  'ffffffffffffef7f',
].flatMap((hex) => [Buffer.from(hex, 'hex'), Buffer.from(hex, 'hex').reverse()])

const words = [
  '',
  '0',
  '1',
  '-1',
  '0.5',
  '255',
  '1e39',
  '1e999',
  '4294967296',
  'null',
  '[]',
  '{}',
  '__proto__',
  'constructor',
]

export const pick = <T>(list: readonly T[]): T => list[randomInt(list.length)] as T

/** Returns `input` with one to four changes. Some changes copy parts of `other`. */
export function mutate(input: Buffer, other: Buffer): Buffer {
  let bytes = input
  for (let left = pick([1, 1, 2, 4]); left > 0; left--) bytes = change(bytes, other)
  return bytes.subarray(0, maxInputBytes)
}

function change(bytes: Buffer, other: Buffer): Buffer {
  const at = randomInt(bytes.length + 1)
  const splice = (removed: number, added: Uint8Array, start = at) =>
    Buffer.concat([bytes.subarray(0, start), added, bytes.subarray(start + removed)])
  const overwrite = (added: Uint8Array) => splice(added.length, added)
  const part = other.subarray(randomInt(other.length + 1)).subarray(0, 1 << randomInt(7))
  const wordsIn = (text: Buffer) => [...text.toString('latin1').matchAll(/[\w-]+|$/g)]
  const replaceWord = (text: string) => {
    const word = pick(wordsIn(bytes))
    return splice(word[0].length, Buffer.from(text), word.index)
  }
  return pick([
    () => overwrite(Uint8Array.of((bytes[at] ?? 0) ^ (1 << randomInt(8)))),
    () => overwrite(Uint8Array.of((bytes[at] ?? 0) + randomInt(-4, 5))),
    () => overwrite(Uint8Array.of(randomInt(256))),
    () => overwrite(pick(numbers)),
    () => overwrite(part),
    () => splice(1, pick(numbers)),
    () => splice(0, part),
    () => splice(1 << randomInt(10), Uint8Array.of()),
    () => replaceWord(pick(words)),
    () => replaceWord(pick(wordsIn(other))[0]),
  ])()
}
