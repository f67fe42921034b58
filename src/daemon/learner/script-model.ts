/**
 * The first model of a swarm of scripts, as one vector of float32.
 *
 * The founder signs `firstModel`, the digest of the tensors' names, shapes and values. If the model travels, it also signs
 * `modelFile`: the vector's size, and the digest of the names and shapes alone, which a joiner compares before it asks
 * for a place. All releases know both settings. A member of an earlier one must build the model itself.
 */

import { readFile, stat } from 'node:fs/promises'
import { modelError } from '../../model/errors.ts'
import { type ExternalLearner, isExternal, type Learner } from '../../model/learner.ts'
import { describeTensors } from '../../model/trainer/script-tensors.ts'
import { memberCount } from '../../peer/membership/roster.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { inSlices } from '../../util/block-pass.ts'
import { sha256, sha256OfPieces, toHex } from '../../util/digest.ts'
import { allFinite, bytesOf } from '../../util/typed-array.ts'
import { daemonError } from '../errors.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import { removeWithChecksumFile, writeWithChecksumFile } from '../state/damage/checksum-file.ts'
import { throwIfUnreadable } from '../state/damage/unreadable-file.ts'
import { scriptModelPath } from '../state/state-directory.ts'

type Tensors = Pick<ExternalLearner, 'layout' | 'script' | 'dimension'>

const headOf = ({ layout, script }: Tensors) => Buffer.from(describeTensors({ layout, script }))

/** Whether members send each other the first model of their scripts. */
export const sendsScriptModel = ({ model, modelFile }: SwarmSettings): boolean =>
  typeof model === 'number' && modelFile.bytes > 0

/** Returns the setting `modelFile` of a swarm that sends this script's first model. */
export function modelFileOf(script: ExternalLearner): SwarmSettings['modelFile'] {
  const { dimension } = script
  return {
    sha256: toHex(sha256(headOf(script))),
    bytes: 4 * dimension,
    parameters: dimension,
    categories: [],
  }
}

/** Returns the setting `firstModel` for the vector in `bytes`. */
export async function digestOfScriptModel(script: Tensors, bytes: Uint8Array): Promise<string> {
  const hash = sha256OfPieces()
  hash.update(headOf(script))
  await inSlices(bytes.length, (from, to) => hash.update(bytes.subarray(from, to)))
  return toHex(hash.digest())
}

/** Returns the file in the state directory `data`, if it is the model `firstModel` and fits the script. */
export async function readScriptModel(
  data: string,
  script: Tensors,
  firstModel: string,
): Promise<Uint8Array | undefined> {
  const path = scriptModelPath(data)
  if ((await stat(path).catch(throwIfUnreadable(path)))?.size !== 4 * script.dimension) return undefined
  const bytes = await readFile(path)
  return (await digestOfScriptModel(script, bytes)) === firstModel ? bytes : undefined
}

/** @throws MODEL_TRAINER_NOT_FINITE */
async function load(script: ExternalLearner, bytes: Uint8Array): Promise<void> {
  const { buffer, byteOffset } = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  const model = new Float32Array(buffer, byteOffset, script.dimension)
  const tensor = script.layout.find(({ start, end }) => !allFinite(model.subarray(start, end)))?.name
  if (tensor !== undefined) throw modelError({ code: 'MODEL_TRAINER_NOT_FINITE', tensor })
  await script.load(model, { isLent: true })
}

/**
 * Gives a script the swarm's first model if this member has it, and keeps it for later starts. So a returning script may
 * start from anything, such as its own checkpoint. Returns the swarm with `hasFirstModel`.
 *
 * @throws MODEL_FILE_FAILED, DAEMON_OTHER_FIRST_MODEL
 */
export async function restoreScriptModel<Swarm extends KnownSwarm>(
  swarm: Swarm,
  script: Learner | undefined,
  { data, isFounding }: { readonly data: string; readonly isFounding: boolean },
): Promise<Swarm> {
  const { firstModel } = swarm.settings
  if (script === undefined || !isExternal(script) || firstModel === 'any') return swarm
  const stored = await readScriptModel(data, script, firstModel)
  if (stored !== undefined) {
    await load(script, stored)
    return { ...swarm, hasFirstModel: true }
  }
  const isMember = swarm.membership !== undefined
  await removeAbandonedModel(swarm, data)
  const keep = async (model: Float32Array) => {
    if ((await digestOfScriptModel(script, bytesOf(model))) !== firstModel) return false
    // A stored run may lack the file, and goes on although the disk is full.
    await writeWithChecksumFile(scriptModelPath(data), bytesOf(model)).catch(
      (error) => isMember || Promise.reject(error),
    )
    return true
  }
  const hasFirstModel = await (script.readParameters?.(keep) ?? script.parameters().then(keep))
  const known = { ...swarm, hasFirstModel }
  if (script.dimension === swarm.plan.dimension)
    checkScriptModel(
      known,
      script,
      (isFounding && !isMember && !swarm.isContinuing) || memberCount(swarm.roles) === 1,
    )
  return known
}

/**
 * Checks that a script has the swarm's first model, or can receive it.
 *
 * @param isAlone whether no other member can have it
 * @throws DAEMON_OTHER_EXACT_TENSORS, DAEMON_OTHER_FIRST_MODEL
 */
export function checkScriptModel(
  { settings, hasFirstModel }: ResolvedSwarm,
  script: ExternalLearner,
  isAlone = false,
): void {
  const { firstModel, modelFile, privacy, scriptModel } = settings
  // Other exact tensors also change the first model's digest, whose error would hide the cause.
  const [own, signed] = [script.script?.exact?.names, scriptModel?.exact?.names]
  if (own !== signed) throw daemonError({ code: 'DAEMON_OTHER_EXACT_TENSORS', own, signed })
  if (firstModel === 'any' || hasFirstModel || firstModel === script.firstModel) return
  const refuse = (cause: 'shapes' | 'private' | 'evaluators' | 'values' | 'lost') =>
    daemonError({ code: 'DAEMON_OTHER_FIRST_MODEL', found: script.firstModel, firstModel, cause })
  if (!sendsScriptModel(settings) && settings.membership.evaluators?.length) throw refuse('evaluators')
  if (!sendsScriptModel(settings)) throw refuse(privacy === undefined ? 'values' : 'private')
  if (modelFile.sha256 !== modelFileOf(script).sha256) throw refuse('shapes')
  if (isAlone) throw refuse('lost')
}

/** Stores a first model that another member has sent, and gives it to the script. @throws MODEL_* */
export async function keepScriptModel(
  data: string,
  script: ExternalLearner,
  bytes: Uint8Array,
): Promise<void> {
  await writeWithChecksumFile(scriptModelPath(data), bytes)
  await load(script, bytes)
}

/** The model of an abandoned start must reach no member of this swarm. Call this before the peer joins. */
export async function removeAbandonedModel(swarm: KnownSwarm, data: string): Promise<void> {
  if (swarm.membership === undefined && !swarm.isContinuing)
    await removeWithChecksumFile(scriptModelPath(data))
}
