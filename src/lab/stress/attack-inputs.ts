/** Finds the stored runs of a stress test whose attack may no longer be the same. */

import { correctionOfAttack, lateForgeries } from '../../attack/corrected-attacks.ts'
import { type Attack, parseAttack } from '../../attack/parse-attack.ts'
import { isScriptPath, readScriptFile, splitParameters } from '../../settings/script-file.ts'
import { readCodeInputs } from '../../util/code-inputs.ts'
import type { StressRun } from './report.ts'

export interface AttackInputs {
  /** What a run stores as `attackInputs`. Undefined if the attack depends only on its text and its file. */
  readonly stamp: string | undefined
  /** Whether the attack can read files, which `stamp` does not cover. */
  readonly readsFiles: boolean
  /** The explanation if a stored run is repeated. */
  readonly reason: string
}

/** What decides, beside the attack itself, whether an earlier release staged it too weakly. */
interface AttackedSwarm {
  readonly hasTrainer?: boolean
  readonly takesFirstVectors?: boolean
}

export async function readAttackInputs(text: string, swarm: AttackedSwarm = {}): Promise<AttackInputs> {
  const isScript = isScriptPath(text)
  const attack = isScript ? (await readScriptFile(text)).attack : parseAttack(text)
  const correction = correctionOfStaging(attack, swarm) ?? correctionOfAttack(attack)
  const { digest, fileAccess } = await readCodeInputs(isScript ? [splitParameters(text).path] : [])
  const change = fileAccess
    ? `${fileAccess}, and the files that it reads may have changed`
    : digest && 'its imports or environment variables may have changed'
  return {
    stamp: [correction, digest].filter(Boolean).join(' ') || undefined,
    readsFiles: fileAccess !== undefined,
    reason: [change, correction].filter(Boolean).join(', and ') || 'its inputs have changed',
  }
}

/** Runs store this text, so rewording it repeats them. */
function correctionOfStaging(
  { samples, isOwn, isRushing }: Attack,
  swarm: AttackedSwarm,
): string | undefined {
  if (swarm.takesFirstVectors && isRushing) return lateForgeries

  const mayProbe = samples !== undefined || isOwn
  if (swarm.hasTrainer && mayProbe)
    return "medoid up to 0.9.0 gave attacks a script's gradient at the wrong model"
  return undefined
}

/** Returns the stored runs that can be reused, and a line for each attack whose runs cannot, or that is a file. */
export function reusableRuns(
  stored: readonly StressRun[],
  attacks: ReadonlyMap<string, AttackInputs>,
): { readonly runs: StressRun[]; readonly lines: string[] } {
  const lines = new Set<string>()
  const runs = stored.filter(({ behaviour, attackInputs }) => {
    const inputs = attacks.get(behaviour)
    if (inputs === undefined || (inputs.stamp === attackInputs && !inputs.readsFiles)) return true
    lines.add(`The runs of ${behaviour} are repeated: ${inputs.reason}.`)
    return false
  })
  for (const { behaviour } of runs)
    if (attacks.has(behaviour) && isScriptPath(behaviour))
      lines.add(
        `The runs of ${behaviour} are reused. If a package that it uses has changed, pass a new --out.`,
      )
  return { runs, lines: [...lines] }
}
