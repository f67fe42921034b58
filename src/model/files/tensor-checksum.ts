/**
 * The checksum of a safetensors file. It is white space before the header's last brace, and covers the header's JSON
 * before it, and the data. In the metadata it would go stale, because programs copy those to a changed model.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import { checksumLength, toBlanks } from '../../util/checksums/blank-checksum.ts'
import { crcOfFile, crcOfParts } from '../../util/checksums/pieces.ts'
import { isCodedError, reworded } from '../../util/coded-error.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { modelError } from '../errors.ts'
import {
  dataStartOf,
  decodeHeader,
  decodeSafetensors,
  lengthBytes,
  safetensorsHeader,
  type TensorFile,
} from './safetensors.ts'

const closingBrace = '}'.charCodeAt(0)

/** @param header all bytes before the data */
export async function headerWithChecksum(
  header: Uint8Array,
  data: Iterable<Uint8Array>,
): Promise<Uint8Array> {
  const end = header.lastIndexOf(closingBrace)
  const crc = await crcOfParts(data, crc32(header.subarray(lengthBytes, end)))
  const longer = Buffer.concat([header.subarray(0, end), Buffer.from(toBlanks(crc)), header.subarray(end)])
  longer.writeBigUInt64LE(BigInt(longer.length - lengthBytes))
  return longer
}

/** Like `safetensorsParts`, with a checksum. */
export async function partsWithChecksum({ tensors, metadata }: TensorFile): Promise<Uint8Array[]> {
  const data = tensors.map(({ values }) => bytesOf(values))
  return [await headerWithChecksum(safetensorsHeader(tensors, metadata), data), ...data]
}

/** False for a header without a checksum. @param crcOfData continues a CRC-32 over the file's data */
async function isWrong(header: Uint8Array, crcOfData: (before: number) => Promise<number>): Promise<boolean> {
  const start = header.lastIndexOf(closingBrace) - checksumLength
  const blanks = String.fromCharCode(...header.subarray(start, start + checksumLength))
  if (start < lengthBytes || !/^[ \t]+$/.test(blanks)) return false
  return toBlanks(await crcOfData(crc32(header.subarray(lengthBytes, start)))) !== blanks
}

/** @throws MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_* */
async function verifyTensorBytes(path: string, bytes: Uint8Array): Promise<void> {
  const start = dataStartOf(bytes, bytes.length)
  decodeHeader(bytes.subarray(0, start), bytes.length)
  if (await isWrong(bytes.subarray(0, start), (before) => crcOfParts([bytes.subarray(start)], before)))
    throw modelError({ code: 'MODEL_FILE_DAMAGED', file: path })
}

/** Like `decodeSafetensors`, for the content of the file `path`. @throws MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_* */
export async function decodeVerified(path: string, bytes: Uint8Array): Promise<TensorFile> {
  await namingFile(path, verifyTensorBytes(path, bytes))
  return decodeSafetensors(bytes)
}

/** @throws MODEL_FILE_DAMAGED, MODEL_SAFETENSORS_*, and the errors of the file system */
export async function verifyTensorFile(path: string): Promise<void> {
  await using file = await open(path)
  const header = await namingFile(path, readValidHeader(file))
  if (await isWrong(header, (before) => crcOfFile(file, header.length, before)))
    throw modelError({ code: 'MODEL_FILE_DAMAGED', file: path })
}

/** False for a file that is missing or cannot be opened, because its content may be sound. */
export function isDamagedTensorFile(path: string): Promise<boolean> {
  return verifyTensorFile(path).then(
    () => false,
    (error: unknown) => isCodedError(error) && error.code !== 'MODEL_QUANTISED_WEIGHTS',
  )
}

/** Returns all bytes before the data. @throws MODEL_SAFETENSORS_* */
export async function readValidHeader(file: FileHandle): Promise<Buffer> {
  const { size } = await file.stat()
  const read = async (length: number) => (await file.read(Buffer.alloc(length), 0, length, 0)).buffer
  const header = await read(dataStartOf(await read(lengthBytes), size))
  decodeHeader(header, size)
  return header
}

/** Adds the path to the errors of the decoder, which sees only bytes. */
export function namingFile<T>(path: string, reading: Promise<T>): Promise<T> {
  return reading.catch((error: unknown) => {
    const isOfDecoder = isCodedError(error) && error.code.startsWith('MODEL_SAFETENSORS_')
    throw isOfDecoder ? reworded(error, (sentence) => `${sentence} Its path is ${path}`) : error
  })
}
