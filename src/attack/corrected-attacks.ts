/** The attacks whose behaviour has been corrected, so that stored results of earlier releases must not be reused. */
import type { Attack } from './parse-attack.ts'

/** What earlier releases did wrong under a rushing attack, if members take the first vectors. Results store this text. */
export const lateForgeries = 'medoid up to 0.9.0 delivered forged vectors too late'

/** Returns what earlier releases did wrong under `attack`, if anything. Results store this text, or its digest. */
export function correctionOfAttack({ poisonOptions }: Attack): string | undefined {
  return poisonOptions?.isScheduled ? 'medoid up to 0.8.0 poisoned data outside the schedule' : undefined
}
