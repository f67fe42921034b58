/** The digest by which members attest a model and its optimiser's state. */

import type { Attestation } from '../../peer/services/claims.ts'
import { withPauses } from '../../util/block-pass.ts'
import { sha256Bytes, sha256OfPieces, toHex } from '../../util/digest.ts'
import { readBytes, storedPieceBytes } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import type { StepModel } from './model-source.ts'

const begun = new WeakMap<StepModel, Promise<string>>()
const known = new WeakMap<StepModel, string>()

/**
 * Each model is hashed once, however often members ask. That takes seconds for a large one, so it pauses for the network.
 * The result is void if a later round has reused the model's memory meanwhile.
 */
export function digestOfModel(model: StepModel): Promise<string> {
  const digest = begun.get(model) ?? withPauses(hashModel(model))
  begun.set(model, digest)
  return digest
}

/** Returns undefined until `digestOfModel` has a result. */
export const knownDigestOf = (model: StepModel): string | undefined => known.get(model)

function* hashModel(model: StepModel): Generator<void, string, void> {
  const hash = sha256OfPieces()
  for (const part of [bytesOf(model.parameters), ...(model.optimiserState?.vectors ?? [])])
    for (let from = 0; from < part.byteLength; from += storedPieceBytes) {
      if (from > 0) yield
      hash.update(readBytes(part, from, from + storedPieceBytes))
    }
  const digest = toHex(hash.digest())
  known.set(model, digest)
  return digest
}

/** Step 0 stands for a member that has no trained model to offer. Nobody downloads that, so it is not hashed. */
export async function attestationOf(model: StepModel): Promise<Attestation & { readonly digest: string }> {
  if (model.isBlend || model.step === 0) return { step: 0, digest: '0'.repeat(2 * sha256Bytes) }
  return { step: model.step, digest: await digestOfModel(model) }
}
