/** A state transfer must choose even among models that have equal support. It cannot know which is sound, so it says so. */
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { attestedStep, attestingGroups, type Claim, usualLead } from '../../peer/services/claims.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { checkpointPath } from '../state/state-directory.ts'

interface OwnFiles {
  readonly data: string
  readonly log: Log
  /** Saves the model that this member has attested. The checkpoint may be older. */
  readonly saveOwn: () => Promise<void>
}

/** Call this before the chosen model is saved. */
export async function reportDisagreement(
  claims: readonly Claim[],
  { self, f }: Pick<Witnesses, 'self' | 'f'>,
  { data, log, saveOwn }: OwnFiles,
): Promise<void> {
  const step = attestedStep(claims, f)
  const [chosen = [], ...rivals] = attestingGroups(claims, f).map((group) => group.map(({ peer }) => peer))
  const others = rivals.flat()
  if (step === 0 || others.length === 0) return
  const copy = others.includes(self) ? await keepOwn(data, step, saveOwn) : undefined
  log.warn(...logLineOf(daemonError({ code: 'DAEMON_MODELS_DISAGREE', step, chosen, others, copy })))
}

/**
 * Keeps this member's model if too few others confirm so new a one, because training will replace it.
 *
 * @param isOutvoted whether the member takes another model that is no newer. It may have waited while the others trained
 *   its rounds again
 */
export async function keepUnconfirmedModel(
  claims: readonly Claim[],
  { self, f }: Pick<Witnesses, 'self' | 'f'>,
  { data, log, saveOwn, isOutvoted }: OwnFiles & { readonly isOutvoted: boolean },
): Promise<void> {
  const { step = 0 } = claims.find(({ peer }) => peer === self) ?? {}
  const isAhead = claims.length > f && step > attestedStep(claims, f) + usualLead
  // `reportDisagreement` keeps a model that more than f members hold.
  const isConfirmed = attestingGroups(claims, f).some((group) => group.some(({ peer }) => peer === self))
  if (!isAhead && !(isOutvoted && !isConfirmed && step > usualLead)) return

  const path = await keepOwn(data, step, saveOwn)
  if (path === undefined)
    log.warn("there is no room for a copy of this member's model, which too few others confirm")
  else log.info("too few others confirm this member's model, so a copy of it is kept", { step, path })
}

/** Returns undefined if there is no room for a copy. */
async function keepOwn(
  data: string,
  step: number,
  saveOwn: () => Promise<void>,
): Promise<string | undefined> {
  const copy = join(data, `medoid-replaced-${step}.safetensors`)
  try {
    await saveOwn()
    await copyFile(checkpointPath(data), copy)
    return copy
  } catch {
    return undefined
  }
}
