/** Tells the own model of the current run from one that an earlier run has left in the state directory. */

import { mkdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { readWeights } from '../../model/files/weight-files.ts'
import { digestOfFile } from '../../results/record/weights.ts'
import { isPresent, throwIfUnreadable } from '../state/damage/unreadable-file.ts'
import { modelPath } from '../state/state-directory.ts'
import { type OwnModel, ownOnnxName, ownPath } from './personalised-model.ts'

const notesOf = async (path: string) =>
  (await readWeights(path, new Set()).catch(throwIfUnreadable(path)))?.metadata

/** Whether the own model was made from another model of the swarm than the one beside it. */
export async function isOwnModelStale(data: string): Promise<boolean> {
  const [own, model] = await Promise.all([ownPath(data), modelPath(data)].map(notesOf))
  return (
    own?.ownFrom !== undefined &&
    model !== undefined &&
    (own.swarm !== model.swarm || own.step !== model.step)
  )
}

/** Describes the own model of the current run by its file. Undefined if there is none. */
export async function readOwnModel(data: string): Promise<OwnModel | undefined> {
  const path = ownPath(data)
  const {
    ownFrom: from,
    ownRounds,
    ownAveraged,
    ownShare,
    ownChosenBy: chosenBy,
  } = (await notesOf(path)) ?? {}
  if ((from !== 'swarm' && from !== 'first') || (await isOwnModelStale(data))) return undefined
  const blend = ownShare === undefined ? {} : { averaged: Number(ownAveraged), share: Number(ownShare) }
  return { from, rounds: Number(ownRounds), ...blend, heldOut: null, ...(chosenBy && { chosenBy }), path }
}

/** Moves the own model to the results of its run, and returns that folder. It replaces only an equal copy. */
export async function retireOwnModel(data: string): Promise<string | undefined> {
  const notes = await notesOf(ownPath(data))
  if (notes?.ownFrom === undefined) return undefined
  const round = join(data, `round-${Number(notes.step)}`)
  const fits = isPresent(ownPath(round))
    ? (await digestOfFile(ownPath(round))) === (await digestOfFile(ownPath(data)))
    : (await notesOf(modelPath(round)))?.swarm === notes.swarm
  const folder = fits ? round : join(data, `earlier-own-${Date.now()}`)
  await mkdir(folder, { recursive: true })
  // The weights go last, because their notes show that the ONNX file is stale.
  if (isPresent(join(data, ownOnnxName))) await rename(join(data, ownOnnxName), join(folder, ownOnnxName))
  await rename(ownPath(data), ownPath(folder))
  return folder
}
