/** A state transfer must choose even among models that have equal support. It cannot know which is sound, so it says so. */
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { attestedStep, attestingGroups, type Claim } from '../../peer/services/claims.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import { checkpointPath } from '../../state/state-directory.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'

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
