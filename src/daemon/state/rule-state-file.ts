/** Stores the state of a rule that remembers rounds. It can be n times the model, so it is read and written in blocks. */
import { type FileHandle, open } from 'node:fs/promises'
import type { RuleState } from '../../gar/rule-state.ts'
import { dataStartOf, decodeHeader, lengthBytes, safetensorsHeader } from '../../model/files/safetensors.ts'
import { headerWithChecksum, verifyTensorFile } from '../../model/files/tensor-checksum.ts'
import { blockReader, readLength, type ScratchSpace, storedVector } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { statePath } from './state-files.ts'

export const ruleStatePath = (data: string): string => statePath(data, 'medoid-rule.safetensors')

/** Keeps a rule's keys apart from the names that the format and JavaScript reserve, and keeps their order. */
const prefix = 'state.'

export async function writeRuleState(
  data: string,
  state: RuleState,
  metadata: { run: string; rule: string },
): Promise<void> {
  const tensors = Array.from(state, ([name, values]) => ({
    name: prefix + name,
    shape: [values.length],
    values,
  }))
  function* blocks() {
    for (const { values } of tensors) {
      const read = blockReader(values)
      for (let from = 0; from < values.length; from += readLength) yield bytesOf(read(from))
    }
  }
  const header = await headerWithChecksum(safetensorsHeader(tensors, metadata), blocks())
  function* parts() {
    yield header
    yield* blocks()
  }
  // The state is made of other members' updates.
  return writeFileAtomic(ruleStatePath(data), parts(), { mode: 0o600 })
}

/**
 * Returns the state that `rule` had in one of `runs`; an empty one if the file belongs to another run or rule.
 *
 * @throws ENOENT; MODEL_FILE_DAMAGED or MODEL_SAFETENSORS_* if the file is damaged
 */
export async function readRuleState(
  data: string,
  { runs, rule }: { readonly runs: readonly string[]; readonly rule: string },
  scratch?: ScratchSpace,
): Promise<RuleState> {
  await verifyTensorFile(ruleStatePath(data))
  await using file = await open(ruleStatePath(data))
  const { size } = await file.stat()
  const start = dataStartOf(await readRange(file, 0, lengthBytes), size)
  const { places, metadata } = decodeHeader(await readRange(file, 0, start), size)
  const state: RuleState = new Map()
  if (metadata.rule !== rule || !runs.includes(metadata.run ?? '')) return state
  for (const { name, begin, end } of places) {
    const stored = scratch?.create()
    const values = new Float32Array(stored ? 0 : (end - begin) / 4)
    for (let from = begin; from < end; from += 4 * readLength) {
      const block = await readRange(file, start + from, Math.min(4 * readLength, end - from))
      if (stored) stored.append(block)
      else bytesOf(values).set(block, from - begin)
    }
    state.set(name.slice(prefix.length), stored ? storedVector(stored) : values)
  }
  return state
}

async function readRange(file: FileHandle, position: number, length: number): Promise<Uint8Array> {
  const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, position)
  if (bytesRead < length) throw new Error('the file ends too early')
  return buffer
}
