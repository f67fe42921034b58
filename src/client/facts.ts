/** Facts that must be equal at all members. python/medoid/_facts.py gives equal values the same form. */
import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import type { StatedFacts } from '../model/trainer/stated-facts.ts'
import { asciiJson } from '../util/digest.ts'
import { badValueError } from './errors.ts'
import { isPlainObject } from './plain-object.ts'
import { sketchSigns } from './sketch-signs.ts'
import { isTfTensor, type TfTensor } from './tf-engine.ts'
import { withSoundDevice } from './webgpu-device.ts'

/** medoid refuses more facts, longer names and longer sketches. */
const maxFacts = 32
const maxNameLength = 64
const sketchLength = 16
const maxPreviewLength = 100

/** A fact is read value by value at every start. This many take some seconds. */
const maxValues = 4_000_000

/** A deeper value may contain itself. */
const maxDepth = 32

/** Returns the field `facts` of `hello`. @throws CLIENT_BAD_VALUE */
export async function statedFacts(given: unknown): Promise<StatedFacts> {
  if (!isPlainObject(given))
    throw badValueError('The option facts is no plain object', "Pass one such as { classes: ['no', 'yes'] }")
  const entries = Object.entries(given).filter(([, value]) => value !== null)
  if (entries.length > maxFacts)
    throw badValueError(
      `The script states ${entries.length} facts`,
      `Join some in a list, to have at most ${maxFacts}`,
    )

  const stated: StatedFacts = {}
  for (const [name, value] of entries) {
    if (name === '' || name.length > maxNameLength || name === '__proto__') {
      const remedy = `Choose another text of 1 to ${maxNameLength} characters`
      throw badValueError(`A fact is named ${JSON.stringify(name)}`, remedy)
    }
    stated[name] = await new Fact(name).state(value)
  }
  return stated
}

/**
 * A digest of the structure, texts and integers, and a sketch of the floats, whose last bits vary by machine.
 *
 * JavaScript has one type of numbers. Tensors and typed arrays say whether they hold floats. A list of numbers does so if
 * any of them is not whole.
 */
class Fact {
  readonly #name: string
  readonly #digest = createHash('sha256')
  readonly #sketch: number[] = []
  readonly #signs = sketchSigns()
  #floats = 0
  #values = 0

  constructor(name: string) {
    this.#name = name
  }

  async state(value: unknown): Promise<StatedFacts[string]> {
    await this.#add(value, 0)
    return { digest: this.#digest.digest('hex'), sketch: this.#sketch, preview: previewOf(value) }
  }

  async #add(value: unknown, depth: number, isAmongFloats = false): Promise<void> {
    if (!isObject(value)) return this.#addSingle(value, isAmongFloats)
    if (depth > maxDepth)
      throw badValueError(`The fact ${this.#name} is nested too deeply`, 'State a part of it')
    if (isTfTensor(value)) return this.#addTensor(value)

    const entries = this.#entriesOf(value)
    const hasFloats = isAmongFloats || isListOfFloats(value)
    this.#digest.update(`[${entries.length}:`)
    for (const entry of entries)
      if (isObject(entry)) await this.#add(entry, depth + 1, hasFloats)
      else this.#addSingle(entry, hasFloats)
  }

  #entriesOf(value: object): readonly unknown[] {
    if (Array.isArray(value) || isTypedArray(value)) return this.#counted(value)
    // Unlike in Python, the order of a set counts, because a script may number its vocabulary by it.
    if (value instanceof Set) return this.#counted([...value])
    if (!(value instanceof Map) && !isPlainObject(value)) throw this.#unknown(value)

    const pairs = this.#counted(value instanceof Map ? [...value] : Object.entries(value))
    const keyed = pairs.map(([key, entry]) => {
      if (isObject(key)) throw this.#unknown(key)
      return { bytes: Buffer.from(`${key}`), pair: [`${key}`, entry] }
    })
    // UTF-8 has the order of the code points, by which Python sorts.
    return keyed.sort((one, other) => Buffer.compare(one.bytes, other.bytes)).map(({ pair }) => pair)
  }

  async #addTensor(tensor: TfTensor): Promise<void> {
    const { shape, dtype, size } = tensor as TfTensor & { shape: number[]; dtype: string; size: number }
    this.#counted({ length: size })
    const values = await withSoundDevice(() => tensor.data())

    let position = 0
    const addAxis = (axis: number): void => {
      const length = shape[axis]
      if (length === undefined) {
        const value = values[position++]
        this.#addSingle(dtype === 'bool' ? value === 1 : value, dtype === 'float32')
        return
      }
      this.#digest.update(`[${length}:`)
      for (let i = 0; i < length; i++) addAxis(axis + 1)
    }
    addAxis(0)
  }

  #addSingle(value: unknown, isAmongFloats: boolean): void {
    if (typeof value === 'number' && Number.isFinite(value) && (isAmongFloats || isFraction(value)))
      this.#addFloat(value)
    // `asciiJson` writes a text as Python's `json.dumps` does.
    else if (typeof value === 'string') this.#digest.update(`${asciiJson(Object(value))},`)
    else if (value === null || ['number', 'bigint', 'boolean'].includes(typeof value))
      this.#digest.update(`${value},`)
    else throw this.#unknown(value)
  }

  /** With fixed random signs, two sketches are about as far apart as the values. `asinh` keeps large ones from hiding others. */
  #addFloat(value: number): void {
    const sum = this.#floats++ % sketchLength
    this.#sketch[sum] = (this.#sketch[sum] ?? 0) + Math.asinh(this.#signs.next().value * value)
    this.#digest.update('~')
  }

  #counted<List extends { readonly length: number }>(list: List): List {
    this.#values += list.length
    if (this.#values <= maxValues) return list
    throw badValueError(`The fact ${this.#name} has more than ${maxValues} values`, 'State a part of it')
  }

  #unknown(value: unknown) {
    const type = value === undefined ? 'undefined' : (Object(value).constructor?.name ?? 'Object')
    const remedy =
      value instanceof Promise
        ? 'Await it first'
        : 'Use texts, numbers, tensors, lists, sets, maps and plain objects'
    return badValueError(`The fact ${this.#name} has a value of the type ${type}`, remedy)
  }
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

const isFraction = (value: number) => Number.isFinite(value) && !Number.isSafeInteger(value)

const isTypedArray = (value: unknown): value is readonly number[] =>
  ArrayBuffer.isView(value) && !(value instanceof DataView)

/** A matrix counts as one list. */
function isListOfFloats(list: object): boolean {
  if (list instanceof Float32Array || list instanceof Float64Array) return true
  if (!Array.isArray(list)) return false
  const isFlat = !list.every(Array.isArray)
  const rows: readonly unknown[][] = isFlat ? [list] : list
  const areNumbers = rows.every((row) => row.every((entry) => typeof entry === 'number'))
  return areNumbers && rows.some((row) => (row as number[]).some(isFraction))
}

function previewOf(value: unknown): string {
  if (isTfTensor(value)) return `a tensor of the shape [${Reflect.get(value, 'shape')}]`
  const brief = { depth: 1, maxArrayLength: 8, maxStringLength: 40, breakLength: Infinity, compact: true }
  return inspect(value, brief).slice(0, maxPreviewLength).toWellFormed()
}
