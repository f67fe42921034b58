/** The options of a stress test. They are checked before the first run, which may take hours. */
import { requireGuarantee } from '../../daemon/start/check-settings.ts'
import { checkOutputFile } from '../../daemon/state/output-file.ts'
import { claimsSizes } from '../../protocols/protocol.ts'
import { commandError } from '../../util/command-errors.ts'
import { poisonsOf, type Rehearsal } from '../rehearsal/run-rehearsal.ts'
import { attacksToTry, planCases, sizingCase, swarmOfCase } from './cases.ts'

export interface StressFlags {
  readonly stress?: boolean
  /** The number of the site that attacks. @default the largest */
  readonly attacker?: number
  /** As for `up --best`. @default accuracy, or else loss */
  readonly metric?: string
  /** The attacks to try, one after the other. */
  readonly attack?: string
  readonly trainer?: string
  readonly report?: string
}

const badOption = (option: string, value: string | number, allowed: string) =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value: `${value}`, allowed })

export const unknownSizes = (reason: string): Error =>
  commandError({
    code: 'COMMAND_BAD_OPTION',
    option: '--attacker',
    allowed: 'the number of a site',
    explanation: `medoid cannot choose the largest site, because ${reason}.`,
  })

/** @throws COMMAND_BAD_OPTION for an option that only a stress test has */
export function refuseStressOptions({ attacker }: StressFlags): void {
  if (attacker !== undefined) throw badOption('--attacker', attacker, 'used with --stress')
}

/** @throws COMMAND_BAD_OPTION, COMMAND_NOT_WRITTEN, ATTACK_*, AGREEMENT_* */
export async function checkStressOptions(rehearsal: Rehearsal, flags: StressFlags): Promise<void> {
  const { swarm, trainer, outsideProof = false } = rehearsal
  const { n, task } = swarm.settings
  const { attacker } = flags
  if (n < 2) throw badOption('n', n, 'at least 2 for --stress')
  if (swarm.protocol.localSteps === undefined && !swarm.protocol.hasProfiles)
    throw badOption(
      'agreement.protocol',
      swarm.protocol.text,
      'local-steps or learn for --stress. For others, use rehearse --attack without --stress',
    )
  // Shares of a common data set would change when a site is left out.
  const hasOwnData = task.split === 'own' || (task.split === 'auto' && task.data === 'own')
  if (trainer === undefined && !hasOwnData)
    throw badOption(
      'task.split',
      task.split,
      'own for --stress, with a --dataset for each site. For shares of one data set, use medoid compare',
    )
  if (attacker !== undefined && (attacker < 1 || attacker > n))
    throw badOption('--attacker', attacker, `the number of a site, from 1 to ${n}`)
  if (attacker === undefined && !claimsSizes(swarmOfCase(swarm, sizingCase).plan))
    throw unknownSizes('the members of this swarm do not report their sizes')
  const attacks = attacksToTry(swarm, flags)
  await poisonsOf({ ...rehearsal, attacks })
  for (const one of planCases(swarm, attacks)) requireGuarantee(swarmOfCase(swarm, one), outsideProof)
  await checkOutputFile(flags.report)
}
