/** Decodes the elements of arrays in files: numbers of every size and byte order, and short texts. */

export interface ElementFormat {
  /** `utf32` and `bytes` are texts, padded with zeros. */
  readonly kind: 'float' | 'int' | 'uint' | 'utf32' | 'bytes'
  /** Size of one element. */
  readonly bytes: number
  readonly isBigEndian: boolean
}

type Getter = (view: DataView, at: number, isLittleEndian: boolean) => number

const getters: Readonly<Record<string, Getter>> = {
  float2: (view, at, little) => float16(view.getUint16(at, little)),
  float4: (view, at, little) => view.getFloat32(at, little),
  float8: (view, at, little) => view.getFloat64(at, little),
  int1: (view, at) => view.getInt8(at),
  int2: (view, at, little) => view.getInt16(at, little),
  int4: (view, at, little) => view.getInt32(at, little),
  int8: (view, at, little) => Number(view.getBigInt64(at, little)),
  uint1: (view, at) => view.getUint8(at),
  uint2: (view, at, little) => view.getUint16(at, little),
  uint4: (view, at, little) => view.getUint32(at, little),
  uint8: (view, at, little) => Number(view.getBigUint64(at, little)),
}

/** Decodes a number in IEEE 754 half precision. */
function float16(bits: number): number {
  const sign = bits & 0x8000 ? -1 : 1
  const exponent = (bits >> 10) & 0x1f
  const fraction = bits & 0x3ff
  if (exponent === 0) return sign * fraction * 2 ** -24
  if (exponent === 31) return fraction === 0 ? sign * Number.POSITIVE_INFINITY : Number.NaN
  return sign * (1 + fraction / 1024) * 2 ** (exponent - 15)
}

/**
 * Decodes numbers, and stores them in the array `into`. They are rounded to the array's element type. Returns the
 * array.
 */
export function copyNumbers<T extends Float32Array | Float64Array | Int32Array>(
  bytes: Uint8Array,
  { kind, bytes: size, isBigEndian }: ElementFormat,
  into: T,
): T {
  const get = getters[`${kind}${size}`]
  if (get === undefined) throw new Error(`elements of ${kind}${size} are not numbers`)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  for (let i = 0; i < into.length; i++) into[i] = get(view, i * size, !isBigEndian)
  return into
}

/** Decodes numbers as float32. Returns a view if `bytes` are little-endian float32 already, and aligned to 4 bytes. */
export function float32Of(bytes: Uint8Array, format: ElementFormat): Float32Array {
  const length = bytes.length / format.bytes
  const isFloat32 = format.kind === 'float' && format.bytes === 4 && !format.isBigEndian
  if (!isFloat32) return copyNumbers(bytes, format, new Float32Array(length))
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  return new Float32Array(aligned.buffer, aligned.byteOffset, length)
}

/** Decodes every element as text, to use it as the name of a class. Numbers become text too. */
export function textsOf(bytes: Uint8Array, format: ElementFormat): string[] {
  const { kind, bytes: size, isBigEndian } = format
  const count = size === 0 ? 0 : bytes.length / size
  if (kind !== 'utf32' && kind !== 'bytes')
    return Array.from(copyNumbers(bytes, format, new Float64Array(count)), String)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return Array.from({ length: count }, (_, i) => {
    if (kind === 'bytes') return untilZero(Buffer.from(bytes.subarray(i * size, (i + 1) * size)).toString())
    const points = Array.from({ length: size / 4 }, (_, j) => view.getUint32(i * size + 4 * j, !isBigEndian))
    return untilZero(
      points.map((point) => (point <= 0x10ffff ? String.fromCodePoint(point) : '\ufffd')).join(''),
    )
  })
}

function untilZero(text: string): string {
  return text.replace(/\0+$/, '')
}
