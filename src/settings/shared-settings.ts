/**
 * The schema that swarm files and scenarios share. Each adds its own settings, and its own forms of `task`, `model` and
 * `evaluation` (task.ts).
 */
import { dataSettings } from '../data/data-settings.ts'
import { numberSetting, setting, wholeSetting } from '../util/settings-table.ts'
import { agreementSchema, type SynchronyDefaults, synchronySchema } from './agreement.ts'
import { configSetting } from './config.ts'
import { editionSetting } from './edition.ts'
import { lookupTablesSchema } from './lookup-tables.ts'
import { aboutPrivacy, privacySettings } from './privacy.ts'
import { trainingSettings } from './training.ts'

/** The bounds and defaults in which real and simulated swarms differ. */
interface SharedDefaults extends SynchronyDefaults {
  readonly n: number
  readonly f: number
}

const training = trainingSettings
  .unwrap()
  .extend({
    scriptMomentum: setting(
      'Replaces momentum for members that train with --trainer. Their scripts have optimisers of their own, so 0 is best unless a round is a single batch. The default is 0, unless you set momentum, which then applies.',
      numberSetting(0, 0.9999).optional(),
    ),
  })
  .prefault({})

export function sharedSettings(defaults: SharedDefaults) {
  const { maxMembers, n, f } = defaults
  return {
    edition: editionSetting,
    n: setting(
      "Members that train, the founder included if it trains. The protocol's servers, if it has any, are added to them.",
      wholeSetting(1, maxMembers).default(n),
    ),
    f: setting(
      'How many of the n members may attack or be absent at most. From ten members on, the default is a fifth of n. The protocol says how many of its servers may.',
      wholeSetting(0, maxMembers - 1).default(f),
    ),
    seed: setting(
      'The random seed for the initial model, the data partitions and the batches. All members use the same seed. It never seeds the noise or the sampling of a private swarm.',
      wholeSetting(0, 4_294_967_295).default(1),
    ),
    data: setting('The format of a sample, if task.data is own.', dataSettings.clone()),
    config: configSetting,
    training: setting('The training.', training.clone()),
    privacy: setting(aboutPrivacy, privacySettings.optional()),
    agreement: setting('How members agree on gradients and models.', agreementSchema.prefault({})),
    lookupTables: setting(
      "The embedding tables. The clamp is relaxed for them, so that the swarm learns rows that few members use. auto: the embeddings of the founder's model. A list of names adds to them.",
      lookupTablesSchema.optional(),
    ),
    synchrony: setting('How long members wait for each other.', synchronySchema(defaults).prefault({})),
  }
}
