/**
 * Defines the settings of one simulated run. Settings that also exist in swarm files have the same meaning here.
 * Checks, error messages and docs/reference/SETTINGS.md are derived from these definitions.
 */

import * as z from 'zod'
import type { AgreementRule } from '../../agreement/rule.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { backendNames } from '../../model/learner-options.ts'
import { sharedSettings } from '../../settings/shared-settings.ts'
import { alphaSetting, evaluationSchema, modelSetting } from '../../settings/task.ts'
import {
  choiceSetting,
  describeAllowed,
  numberSetting,
  rowsOf,
  type SettingRow,
  setting,
  textSetting,
  wholeSetting,
} from '../../util/settings-table.ts'

/**
 * Maximum number of members of a simulated swarm. It is higher than for real swarms, because simulated members need
 * only memory.
 */
const maxMembers = 4096
const day = 24 * 60 * 60 * 1000

// With the default deadline and the default network, no honest member is late.
const { edition, n, f, seed, data, config, ...sections } = sharedSettings({
  maxMembers,
  n: 7,
  f: 2,
  late: 0,
  deadlineMs: 1000,
})

/** Whether a value has all `keys` of the type T. */
function hasKeys<T>(value: unknown, ...keys: readonly (keyof T & string)[]): value is T {
  return typeof value === 'object' && value !== null && keys.every((key) => key in value)
}
export const isRule = (value: unknown) => hasKeys<AgreementRule>(value, 'aggregate', 'text')
export const isAttack = (value: unknown) => hasKeys<Attack>(value, 'wrapMesh', 'text')

const aRule = (example: string) =>
  describeAllowed(
    `a rule, such as ${example}, or the path of a file that exports one, or in TypeScript the result of ownRule`,
    z.union([z.string().min(1).max(256), z.custom<AgreementRule>(isRule)]),
  )
const anAttack = describeAllowed(
  'none, or attacks, such as ipm:tau=0.5, or the path of a script, or in TypeScript the result of ownAttack or ownAdversary',
  z.union([z.string().min(1).max(1024), z.custom<Attack>(isAttack)]),
)

const task = z
  .strictObject({
    data: setting(
      'The training data: mnist, quadratic, or the path of a file or directory in the format of the data section. quadratic needs no data: each member minimises the squared distance to its own center.',
      textSetting('mnist, quadratic or a path', /^\S.{0,255}$/).default('mnist'),
    ),
    split: setting(
      'How the samples are divided among the members. iid: equal random parts. dirichlet: uneven shares of each class. shards: the samples are sorted by class and cut into shards, which are dealt to the members. sizes: parts of the given sizes, each with its own mix of classes.',
      choiceSetting('iid', 'dirichlet', 'shards', 'sizes').default('iid'),
    ),
    alpha: alphaSetting('dirichlet and sizes'),
    shards: setting(
      'For shards: shards per member. With 1, a member has the fewest classes, often one or two.',
      wholeSetting(1, 1000).default(1),
    ),
    sizes: setting(
      'For sizes: the number of samples of each of the n members.',
      describeAllowed('a list of whole numbers', z.array(z.int().min(1)).max(maxMembers)).default([]),
    ),
    datasets: setting(
      'Instead of data and split: a file or directory for each of the n members, in the format of the data section. Each member trains and is measured on its own.',
      describeAllowed(
        'a list of paths',
        z.array(z.string().regex(/^\S\P{C}{0,1023}$/u)).max(maxMembers),
      ).optional(),
    ),
    dimension: setting('For quadratic: dimension of the vectors.', wholeSetting(1, 10_000_000).default(100)),
    apart: setting(
      'For quadratic: standard deviation of each coordinate of the centers. The mean is 1.',
      numberSetting(0, 1_000_000).default(0.2),
    ),
    noise: setting(
      'For quadratic: standard deviation of the noise on each coordinate of a gradient.',
      numberSetting(0, 1_000_000).default(0),
    ),
  })
  .prefault({})

/**
 * The same `agreement` settings as in a swarm file. In addition, a scenario written in TypeScript may give a rule as an
 * object instead of a name.
 */
const agreement = sections.agreement
  .unwrap()
  .extend({
    rule: setting('The rule that aggregates gradients.', aRule('arc>caf').default('arc>caf')),
    modelRule: setting('The rule that aggregates models.', aRule('trmean').default('trmean')),
  })
  .prefault({})

const position = wholeSetting(0, maxMembers - 1)
const positions = describeAllowed('a list of positions, at least one', z.array(position).min(1))
const moment = numberSetting(0, 1e12)

const partition = describeAllowed(
  '{ fromMs, untilMs, sides }',
  z.strictObject({
    fromMs: moment,
    untilMs: moment,
    sides: describeAllowed('a list of lists of positions, at least two', z.array(positions).min(2)),
  }),
)

const crash = describeAllowed(
  '{ members, atMs, backAtMs }, where backAtMs is optional',
  z.strictObject({ members: positions, atMs: moment, backAtMs: moment.optional() }),
)

const slow = describeAllowed(
  '{ members, workMs }',
  z.strictObject({ members: positions, workMs: numberSetting(0, day) }),
)

const network = z
  .strictObject({
    latency: setting(
      'The distribution of message latency. constant: latencyMs. uniform: from latencyMs to latencyMs + jitterMs. exponential: latencyMs plus an exponential delay with mean jitterMs. log-normal: with median latencyMs and shape sigma.',
      choiceSetting('constant', 'uniform', 'exponential', 'log-normal').default('uniform'),
    ),
    latencyMs: setting(
      'The minimum latency, in milliseconds. For log-normal: the median.',
      numberSetting(0, day).default(5),
    ),
    jitterMs: setting(
      'The delay added to latencyMs, in milliseconds: its maximum for uniform, its mean for exponential.',
      numberSetting(0, day).default(95),
    ),
    sigma: setting(
      'For log-normal: standard deviation of the logarithm of the latency.',
      numberSetting(0, 10).default(0.5),
    ),
    bytesPerSecond: setting(
      'The bandwidth of each link; 0 for no limit. A link sends one message at a time.',
      numberSetting(0, 1e12).default(0),
    ),
    loss: setting(
      'The probability that a transmission is lost. It is repeated after retransmitMs, unless the protocol sent it as a lossy message.',
      numberSetting(0, 0.99).default(0),
    ),
    lossyMembers: setting(
      'The number of training members with lossy links, counted from the first. all: every member, including servers.',
      describeAllowed(
        `all or a whole number from 0 to ${maxMembers}`,
        z.union([z.literal('all'), z.int().min(0).max(maxMembers)]),
      ).default('all'),
    ),
    retransmitMs: setting(
      'Time until a lost transmission is repeated, in milliseconds.',
      numberSetting(0, day).default(200),
    ),
    order: setting(
      'The order in which messages arrive. timely: by latency. random: in random order. adversarial: in the order that makes members miss the most honest vectors. random-misses: like adversarial, but the missed vectors are drawn anew in each exchange. The last three ignore latency and deliver one message per millisecond. They need the protocol learn and the policy quorum or reliable.',
      choiceSetting('timely', 'random', 'adversarial', 'random-misses').default('timely'),
    ),
    patience: setting(
      'For all orders but timely: how many messages may overtake the oldest one before it must be delivered.',
      wholeSetting(1, 1_000_000).default(1000),
    ),
    partitions: setting(
      'Network partitions. From fromMs until untilMs, members on different sides cannot reach each other. Each side lists member positions, counted from 0.',
      describeAllowed('a list of { fromMs, untilMs, sides }', z.array(partition).max(1000)).default([]),
    ),
  })
  .prefault({})

export const defaultEverySteps = 25

const evaluation = evaluationSchema(defaultEverySteps)
  .extend({
    members: setting(
      'The number of honest members to evaluate, counted from the first. The final evaluation covers all honest members.',
      wholeSetting(1, maxMembers).default(3),
    ),
    sites: setting(
      'The entries of task.datasets whose test data count in the means; for scripts without them, names such as peer 1. The default is the sites that neither attack nor crash in any arm.',
      describeAllowed('a list of paths', z.array(z.string()).min(1).max(maxMembers)).optional(),
    ),
    reference: setting(
      "Whether each run also trains one model on all honest members' data together, with as many gradients and without noise. That doubles the run's training.",
      describeAllowed('true or false', z.boolean()).optional(),
    ),
  })
  .prefault({})

export const armSchema = z.strictObject({
  label: setting(
    'The name of the arm in tables and charts. If it is empty, the arm is named after the settings in which arms differ.',
    textSetting('up to 80 characters', /^.{0,80}$/).default(''),
  ),
  edition,
  n,
  f,
  byzantine: setting(
    'The actual number of attackers among the n members. They have the last positions. f: the declared maximum.',
    describeAllowed(
      `f or a whole number from 0 to ${maxMembers - 1}`,
      z.union([
        z.literal('f'),
        z
          .int()
          .min(0)
          .max(maxMembers - 1),
      ]),
    ).default('f'),
  ),
  byzantineServers: setting(
    'The number of servers that attack, counted from the last. declared: as many as the protocol tolerates, which is 0 if it trusts its servers.',
    describeAllowed(
      `declared or a whole number from 0 to ${maxMembers - 1}`,
      z.union([
        z.literal('declared'),
        z
          .int()
          .min(0)
          .max(maxMembers - 1),
      ]),
    ).default('declared'),
  ),
  attack: setting(
    'The attacks, one per attacker, separated by commas. The remaining attackers use the last one. none: nobody attacks, whatever byzantine is.',
    anAttack.default('none'),
  ),
  seed: setting('The seed of all random choices. With a list, every arm runs once per seed.', seed.clone()),
  task: setting('The data and how they are divided.', task),
  data: setting('The format of a sample, if task.data is a path or task.datasets is set.', data.clone()),
  model: setting(
    modelSetting.about,
    textSetting('an ONNX file or a built-in model', modelSetting.pattern).default(modelSetting.default),
  ),
  trainer: setting(
    'Instead of model: the command of a training script, such as node train.ts. Each member runs it, and gets its entry of task.datasets, or a path in task.data, as medoid.dataset.',
    textSetting('a shell command in one line', /^(?=\S)\P{C}{1,4096}$/u).optional(),
  ),
  config: setting(
    'Values for the script, such as {lr: 0.1}. A list is a sweep, so write a value that is itself a list as [[64, 32]].',
    config.clone(),
  ),
  ...sections,
  agreement: setting('The protocol and its aggregation rules.', agreement),
  network: setting('The simulated network. Each pair of members has one link in each direction.', network),
  workMs: setting(
    'Virtual time per computation, in milliseconds. A round of LEARN has four: computing the gradient, applying it, reading the model, and loading the agreed model.',
    numberSetting(0, day).default(0),
  ),
  slow: setting(
    'Overrides workMs for the listed members. Positions count from 0.',
    describeAllowed('a list of { members, workMs }', z.array(slow).max(1000)).default([]),
  ),
  crashes: setting(
    'Honest members that crash at atMs. Positions count from 0. Under learn and local-steps, they can restart at backAtMs, but lose their state.',
    describeAllowed('a list of { members, atMs, backAtMs }', z.array(crash).max(1000)).default([]),
  ),
  evaluation: setting('When and how models are evaluated.', evaluation),
  outsideProof: setting(
    'Whether to run arms for which nothing is proven. Otherwise medoid refuses them and prints the reason.',
    describeAllowed('true or false', z.boolean()).default(false),
  ),
  backend: setting(
    'The backend that computes gradients. wasm gives the same bits on every machine; cpu is faster.',
    choiceSetting('auto', ...backendNames).default('wasm'),
  ),
})

/** All settings of one arm with one seed, defaults included. */
export type ArmSettings = z.infer<typeof armSchema>

/** The settings of one arm as written in a scenario, before defaults are applied. */
export type ArmInput = z.input<typeof armSchema>

/** Lists every setting of a simulated run, with its meaning, allowed values and default. */
export const scenarioRows = (): SettingRow[] => rowsOf(armSchema)
