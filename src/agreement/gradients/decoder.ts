/** Decodes the gradients of a swarm that quantises them. */
import { allFiniteBySimd } from '../../gar/kernels/block-memory.ts'
import {
  baseBytes,
  bytesPerExactGroup,
  findQuantisedFault,
  quantisedVector,
  readExactGroups,
} from '../../gar/kernels/quantised-vector.ts'
import { signsVector } from '../../gar/kernels/signs/read-signs.ts'
import { openSigns } from '../../gar/kernels/signs/sign-payload.ts'
import { type Decoded, type Decoder, streamedF32 } from '../../messaging/codec.ts'
import { type BytesOrFile, loadVector, type QuantisedForm, type Vector } from '../../util/stored-data.ts'
import { declareFrozen } from '../../util/typed-array.ts'
import { type GradientFormat, maxExactGroups } from './format.ts'

/** @param worksInBlocks whether the rule reads blocks. A payload in memory then stays quantised, as one in a file does */
export function gradientDecoder(format: GradientFormat, worksInBlocks: boolean): Required<Decoder<Vector>> {
  const plain = streamedF32(format.dimension, allFiniteBySimd)
  return {
    decode(payload) {
      if (payload.byteLength === plain.byteLength) return plain.decode(payload)
      return worksInBlocks ? openQuantised(payload, format) : loadQuantised(payload, format)
    },
    decodeStored: (payload) =>
      (payload.byteLength === plain.byteLength && plain.decodeStored?.(payload)) ||
      openQuantised(payload, format),
  }
}

/**
 * Simulated members receive the same payload, and share its vector while one of them uses it. A mesh keeps the payload
 * for several more steps, and the vector is many times as large.
 */
const loaded = new WeakMap<Uint8Array, WeakRef<Float32Array>>()

/** Returns the values of a quantised payload, which nobody may change. */
export function loadQuantised(payload: Uint8Array, format: GradientFormat): Decoded<Float32Array> {
  const known = loaded.get(payload)?.deref()
  if (known?.length === format.dimension) return { value: known }

  const opened = openQuantised(payload, format)
  if ('fault' in opened) return opened

  const value = loadVector(opened.value)
  declareFrozen(value)
  loaded.set(payload, new WeakRef(value))
  return { value }
}

function openQuantised(payload: BytesOrFile, format: GradientFormat): Decoded<Vector> {
  if (format.bits === 1) {
    const opened = openSigns(payload, format)
    return 'fault' in opened ? opened : { value: signsVector(payload, opened.form) }
  }

  const form = formOf(payload, { ...format, bits: format.bits })
  if (form === undefined) return { fault: 'CODEC_WRONG_LENGTH' }

  const fault = findQuantisedFault(payload, form)
  return fault === undefined ? { value: quantisedVector(payload, form) } : { fault }
}

function formOf(
  payload: BytesOrFile,
  format: GradientFormat & { readonly bits: 8 },
): QuantisedForm | undefined {
  const count = (payload.byteLength - baseBytes(format)) / bytesPerExactGroup
  if (!Number.isInteger(count) || count < 0 || count > maxExactGroups(format)) return undefined
  return { ...format, exactGroups: readExactGroups(payload, count) }
}
