/** A thread that runs passes over scratch files, one after another. */

import { runInNewContext } from 'node:vm'
import { parentPort } from 'node:worker_threads'
import { leewayPass, measureRows, widenRows } from '../../gar/leeway.ts'
import { threadPass } from '../../gar/threads/divided-pass.ts'
import {
  combineRows,
  combineStoredInto,
  reduceRows,
  reduceStored,
  subtractFrom,
} from '../../gar/threads/stored-passes.ts'
import { protocolPasses } from '../../protocols/protocol-passes.ts'
import { type BlockPass, finishPass } from '../../util/block-pass.ts'
import { readPlace, writeAt } from '../../util/open-file.ts'
import { type FileReference, type PassReply, type PassRequest, replaceObjects } from './pass-messages.ts'

const passes: readonly BlockPass<unknown, unknown>[] = [
  ...protocolPasses,
  combineStoredInto,
  leewayPass,
  reduceStored,
  subtractFrom,
  threadPass(combineRows),
  threadPass(measureRows),
  threadPass(reduceRows),
  threadPass(widenRows),
]

function openReference(value: object) {
  if (!('descriptor' in value)) return undefined
  const file = value as FileReference
  return {
    byteLength: file.byteLength,
    read: (offset: number, into: Uint8Array) => readPlace(file, offset, into),
    write: (offset: number, piece: Uint8Array) => writeAt(file.descriptor, offset, piece),
  }
}

function answer(name: string, input: unknown): PassReply {
  try {
    const pass = passes.find((pass) => pass.name === name)
    if (pass === undefined) throw new Error(`the pass ${name} is unknown`)
    return { output: finishPass(pass, replaceObjects(input, openReference)) }
  } catch (error) {
    return { failure: error instanceof Error ? error.message : String(error) }
  }
}

parentPort?.on('message', (request: PassRequest) => {
  if (request === 'collect') runInNewContext('gc')()
  else parentPort?.postMessage(answer(request.name, request.input))
})
