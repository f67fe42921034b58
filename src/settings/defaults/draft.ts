/** What a choice of defaults may look at. Swarm files and scenarios have these settings in common. */
import type * as z from 'zod'
import type { DataSettings } from '../../data/data-settings.ts'
import { splitName } from '../../util/parameter.ts'
import type { PlanSettings } from '../agreement.ts'
import type { Configuration } from '../effects.ts'
import type { privacySettings } from '../privacy.ts'
import type { trainingSettings } from '../training.ts'

export interface CommonSettings extends Pick<PlanSettings, 'n' | 'f' | 'agreement' | 'synchrony'> {
  readonly task: {
    readonly data: string
    readonly split: string
    readonly datasets?: readonly string[] | undefined
  }
  readonly data: DataSettings
  readonly model: string | number
  readonly weights?: string
  readonly training: z.infer<typeof trainingSettings>
  readonly privacy?: z.infer<typeof privacySettings> | undefined
}

/** The settings with the choices so far. All others have their plain values. */
export interface Draft<Settings extends CommonSettings = CommonSettings> extends Configuration<Settings> {
  readonly isForScript: boolean
  /** Whether the user has written the setting at `path`. */
  isStated(path: string): boolean
}

/** Values of settings, by their paths. */
export type ChosenValues = Readonly<Record<string, unknown>>

export type Chooser<Settings extends CommonSettings = CommonSettings> = (
  draft: Draft<Settings>,
) => ChosenValues

/** Returns a chooser that leaves the user's settings as they are. */
export function unlessStated<Settings extends CommonSettings>(
  ...choosers: readonly Chooser<Settings>[]
): Chooser<Settings> {
  return (draft) =>
    Object.fromEntries(
      choosers.flatMap((choose) => Object.entries(choose(draft))).filter(([path]) => !draft.isStated(path)),
    )
}

export const protocolName = ({ agreement }: CommonSettings): string => splitName(agreement.protocol).name

/** Returns what the members train on. The task `quadratic` of scenarios has no samples. */
export function samplesOf({ task }: Pick<CommonSettings, 'task'>): 'mnist' | 'own' | 'none' {
  if (task.datasets !== undefined) return 'own'
  return task.data === 'mnist' ? 'mnist' : task.data === 'quadratic' ? 'none' : 'own'
}

/** Whether medoid itself trains a model on samples. */
export const hasBuiltInLearner = ({ settings, isForScript }: Draft): boolean =>
  !isForScript && samplesOf(settings) !== 'none'
