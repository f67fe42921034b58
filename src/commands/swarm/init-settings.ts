/** The settings of `medoid init`, for scenarios. Every simulated figure of the defaults comes through here. */
import type { SwarmSettings } from '../../swarm-file/swarm-schema.ts'
import { hasBehaviour } from '../../util/behaviours.ts'
import { newSwarm } from './init.ts'

/** The settings that decide what a swarm learns. A scenario has the same fields. */
export interface InitSettings
  extends Pick<SwarmSettings, 'edition' | 'n' | 'f' | 'data' | 'agreement' | 'lookupTables'> {
  readonly model: string
  readonly training: Omit<SwarmSettings['training'], 'scriptMomentum'>
  readonly privacy?: NonNullable<SwarmSettings['privacy']>
}

/** Also says how the members wait for each other. */
export interface InitScenario extends InitSettings, Pick<SwarmSettings, 'synchrony'> {}

/**
 * Returns what `medoid init` writes, in the form of a scenario.
 *
 *     defineScenario({ name: 'mine', ...initScenario(['n=7', 'f=2']), attack: ['none', 'alie'] })
 *
 * @param set the values of `--set`. Data other than MNIST need `task.data=own`, and a private swarm `privacy.epsilon`
 * @param records the value of `--records`
 * @throws SWARM_*
 */
export function initScenario(set: readonly string[] = [], records?: number): InitScenario {
  const { settings, modelKind } = newSwarm(set, records)
  const { edition, n, f, model, data, agreement, privacy, lookupTables, training: all } = settings
  const { scriptMomentum: _, ...training } = all
  return {
    ...(edition && { edition }),
    n,
    f,
    model: `${model}`,
    data,
    training,
    agreement,
    synchrony: settings.synchrony,
    ...(privacy && { privacy }),
    // The demo's models have no tables, and a further field would hide their sweeps' stored results.
    ...(hasBehaviour(settings, 'simulatedTables') && modelKind !== 'reference' && { lookupTables }),
  }
}

/**
 * Like `initScenario`, but without the section `synchrony`. The scenario keeps its own, by default a fixed deadline of a
 * second. Stored sweeps are found by their settings, so this result must not gain a field.
 *
 * @param set the values of `--set`
 * @param records the value of `--records`
 * @throws SWARM_*
 */
export function initSettings(set: readonly string[] = [], records?: number): InitSettings {
  const { synchrony: _, ...settings } = initScenario(set, records)
  return settings
}
