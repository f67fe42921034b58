/** Finds the models of a finished run on disk, for `medoid status` and the dashboard. */
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { ownCurve } from '../../results/dashboard/member-view.ts'
import { openWeightFile } from '../../results/record/weights.ts'
import type { ModelFiles, SwarmState } from '../../results/status/run-content.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { readOwnModel } from '../baseline/stored-personalised-model.ts'
import { keptRunPath } from '../state/kept-results.ts'
import { modelPath } from '../state/state-directory.ts'
import { statePath } from '../state/state-files.ts'

/**
 * Returns undefined unless `directory` has the final model of the run with this status. After `--rounds`, that model is
 * in a folder of its own. Never rejects.
 */
export async function findModelFiles(
  directory: string,
  { phase, swarm }: Pick<DaemonStatus, 'phase' | 'swarm'>,
): Promise<ModelFiles | undefined> {
  if (phase !== 'done') return undefined
  for (const folder of [keptRunPath(resolve(directory), swarm.steps), resolve(directory)]) {
    const { metadata } = (await openWeightFile(modelPath(folder)).catch(() => undefined)) ?? {}
    if (metadata?.swarm !== swarm.id || Number(metadata.step) < swarm.steps) continue
    const own = await readOwnModel(folder).catch(() => undefined)
    return {
      global: modelPath(folder),
      ...(own && { personalised: own.path }),
      hasOnnx: existsSync(statePath(folder, 'model.onnx')),
    }
  }
  return undefined
}

/**
 * Replaces the recorded paths by today's, because the user may have moved or deleted the files since.
 *
 * @param directory the directory of the record. A rehearsal keeps its members' models elsewhere
 */
export async function withModelFiles(state: SwarmState, directory: string): Promise<SwarmState> {
  const peers = state.peers.map(async (peer) => {
    const folder = peer.name === ownCurve ? directory : peer.models && dirname(peer.models.global)
    return { ...peer, models: folder && peer.status ? await findModelFiles(folder, peer.status) : undefined }
  })
  return { ...state, peers: await Promise.all(peers) }
}
