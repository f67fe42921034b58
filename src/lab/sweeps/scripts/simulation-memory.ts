/** Gives a simulation with a large model the daemon's temporary files and garbage collections. */

import { Collector } from '../../../daemon/state/collector.ts'
import { ScratchFiles } from '../../../daemon/state/scratch-files.ts'
import { reasonOf } from '../../../util/coded-error.ts'
import { commandError } from '../../../util/command-errors.ts'
import { storeBytes } from '../../../util/stored-data.ts'
import { DistinctVectors } from '../../runs/distinct-vectors.ts'
import type { SimulationMemory } from '../../runs/simulated-swarm.ts'

export function openSimulationMemory(
  directory: string,
  onFailure: (error: Error) => void,
): SimulationMemory & AsyncDisposable {
  const files = new ScratchFiles(directory, ({ cause }) =>
    onFailure(
      commandError(
        { code: 'COMMAND_NOT_WRITTEN', file: `temporary files in ${directory}`, reason: reasonOf(cause) },
        { cause },
      ),
    ),
  )
  const collector = new Collector()
  const vectors = new DistinctVectors()
  let collection: NodeJS.Immediate | undefined

  return {
    storePayload: (payload) => storeBytes(files, payload),
    share(vector) {
      // A duplicate becomes garbage only after this turn of the event loop.
      clearImmediate(collection)
      collection = setImmediate(() => collector.collectBuffers())
      return vectors.share(vector)
    },
    [Symbol.asyncDispose]: () => files.close(),
  }
}
