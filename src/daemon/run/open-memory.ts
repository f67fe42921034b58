/** Decides where a peer keeps the members' vectors, and how their memory is reused. */
import { availableParallelism } from 'node:os'
import { isLargeModel } from '../../agreement/model-buffers.ts'
import type { PayloadMemory } from '../../peer/pull/payload.ts'
import type { RunOptions } from '../../protocols/protocol.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { ScratchSpace } from '../../util/stored-data.ts'
import { canWorkInBlocks, isStreaming } from '../cost/streaming.ts'
import type { PeerContext } from '../start/open-peer.ts'
import { Collector } from '../state/collector.ts'
import { ScratchFiles } from '../state/scratch-files.ts'

export const hasLargeModel = ({ plan }: ResolvedSwarm): boolean => isLargeModel(plan.dimension)

export interface RunMemory {
  /** Present if this peer streams. */
  readonly scratch: ScratchSpace | undefined
  /** The memory for payloads. */
  readonly memory: PayloadMemory
  /** How the protocol treats the vectors of a large model. */
  readonly blockwise: Pick<RunOptions, 'worksInBlocks' | 'allocateModel'>
}

export function openMemory(peer: PeerContext, swarm: ResolvedSwarm, memory: PayloadMemory): RunMemory {
  if (isStreaming(swarm, peer.options)) {
    const scratch = openScratch(peer)
    const allocateModel = (byteLength: number) => scratch.allocate(byteLength)
    return { scratch, memory, blockwise: canWorkInBlocks(swarm, peer.options) ? { allocateModel } : {} }
  }
  if (!hasLargeModel(swarm) || !canWorkInBlocks(swarm, peer.options))
    return { scratch: undefined, memory, blockwise: {} }

  const collector = new Collector()
  return {
    scratch: undefined,
    memory: { ...memory, countChunk: (byteLength) => collector.countMoved(byteLength) },
    blockwise: {
      worksInBlocks: true,
      allocateModel: (byteLength) => collector.allocateShared(byteLength),
    },
  }
}

function openScratch({ data, log, fail, cleanup, options }: PeerContext): ScratchSpace {
  log.info('the vectors of members are kept on disk', { directory: data })
  const scratch = new ScratchFiles(data, fail, options.rules?.threads ?? availableParallelism())
  cleanup.add(() => scratch.close())
  return scratch
}
