/**
 * The checksum of a trained ONNX file: a last entry of its metadata, with the CRC-32 of all bytes before that entry.
 * The entry has its value before its key. A library that saves a changed model writes the key first, so its copy of the
 * entry does not count.
 */
import { crcOfParts } from './pieces.ts'

/** Field 14 of 17 bytes, with field 2 (the value) of 8 bytes, and field 1 (the key) of 5 bytes. */
const [beforeValue, afterValue] = ['\x72\x11\x12\x08', '\x0a\x05crc32']
const entryOf = (crc: number) => `${beforeValue}${crc.toString(16).padStart(8, '0')}${afterValue}`
const entryBytes = entryOf(0).length

export async function onnxWithChecksum(parts: readonly Uint8Array[]): Promise<Uint8Array[]> {
  return [...parts, Buffer.from(entryOf(await crcOfParts(parts)))]
}

/** False for a file without a checksum. */
export async function failsOnnxChecksum(file: Uint8Array): Promise<boolean> {
  const entry = String.fromCharCode(...file.subarray(-entryBytes))
  if (!entry.startsWith(beforeValue) || !entry.endsWith(afterValue)) return false
  return entry !== entryOf(await crcOfParts([file.subarray(0, -entryBytes)]))
}
