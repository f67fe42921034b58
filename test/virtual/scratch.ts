/** Lets virtual daemons stream: their scratch files lie in memory, and passes run on the main thread. */
import { setTimeout } from 'node:timers/promises'
import { ScratchFiles } from '../../src/daemon/state/scratch-files.ts'
import { finishPass } from '../../src/util/block-pass.ts'
import type { ReservedFile, ScratchFile, ScratchSpace } from '../../src/util/stored-data.ts'

/** Passes over a large model take time, in which other members can ask for the state. */
const maxPassMs = 40

function memoryFile(length = 0): ScratchFile & ReservedFile {
  let content = Buffer.alloc(length)
  const append = (...pieces: Uint8Array[]) => {
    content = Buffer.concat([content, ...pieces])
  }
  return {
    get byteLength() {
      return content.length
    },
    get isFinite() {
      return new Float32Array(content.buffer, content.byteOffset, content.length >> 2).every(Number.isFinite)
    },
    read: (offset, into) => into.set(content.subarray(offset, offset + into.length)),
    write: (offset, piece) => content.set(piece, offset),
    append,
    appendLater: async (pieces) => append(...pieces),
  }
}

/** Returns the function that puts the real files back. */
export function replaceScratch(): () => void {
  const { create, reserve, allocate, run } = ScratchFiles.prototype
  Object.assign(ScratchFiles.prototype, {
    create: memoryFile,
    reserve: memoryFile,
    allocate: (byteLength) => new SharedArrayBuffer(byteLength),
    async run(pass, input) {
      await setTimeout(maxPassMs * Math.random())
      return finishPass(pass, input)
    },
  } satisfies ScratchSpace)
  return () => Object.assign(ScratchFiles.prototype, { create, reserve, allocate, run })
}
