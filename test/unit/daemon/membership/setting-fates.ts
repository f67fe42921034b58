/** For every setting of a swarm: a value other than its default, and what `--rounds` and `init --from` make of it. */
import { newIdentity } from '../../../../src/peer/identity.ts'

const identities = await Promise.all([
  newIdentity(),
  newIdentity(),
  newIdentity(),
  newIdentity(),
  newIdentity(),
])
const [, second, third, evaluator] = identities
export const [founder] = identities
export const peers = identities.map(({ peer }) => peer)

/** Some settings exclude each other, so it takes two swarms to set all of them. */
export const swarmKinds = ['ONNX model', 'private script'] as const
export type SwarmKind = (typeof swarmKinds)[number]

/** The setting has its default again, or is absent. */
export const reset = Symbol('reset')
/** The value depends on the earlier run's signatures, and the test compares it separately. */
export const derived = Symbol('derived')

export interface Fate {
  readonly value: unknown
  /** The only swarm that has this value. */
  readonly only?: SwarmKind
  /** The value after `--rounds`. @default value */
  readonly afterRounds?: unknown
  /** The value in the file of `init next.yaml --from`. @default value */
  readonly afterFrom?: unknown
}

export const totalRounds = 50
const digest = (digit: string) => digit.repeat(64)
const kept = (value: unknown, only?: SwarmKind): Fate => ({ value, ...(only && { only }) })
/** The founder's `up` reads such a setting from the model again. */
const readAgain = (value: unknown, only?: SwarmKind): Fate => ({ ...kept(value, only), afterFrom: reset })

export const fates: Readonly<Record<string, Fate | readonly Fate[]>> = {
  edition: { ...kept(2), afterFrom: 3 },
  name: kept('wards'),
  n: kept(5),
  f: kept(2),
  seed: kept(7),
  'task.data': kept('own'),
  'task.split': kept('dirichlet'),
  'task.alpha': kept(0.25),
  'data.kind': kept('table'),
  'data.target': kept('outcome: 1 # of 2'),
  'data.predict': kept('number', 'private script'),
  'data.classes': kept(['0', 'true', 'null']),
  'data.merge': kept({ true: ['1', '2'] }),
  'data.inputs': kept(['age', 'ward']),
  'data.categories': kept(['ward']),
  'data.scales': kept({ age: [60, 20] }),
  'data.levels': kept({ ward: ['1e3', 'no'] }),
  'data.exact': kept(['ward']),
  'data.encoding': kept('one-hot'),
  'data.height': kept(12),
  'data.width': kept(14),
  'data.channels': kept(3),
  'data.normalise': kept('none'),
  'data.tokens': kept('words'),
  'data.vocabulary': kept(99),
  'data.window': kept(9),
  'data.holdout': kept(0.3),
  'data.group': kept('patient'),
  'data.decimal': kept('comma'),
  'data.charset': kept('shift_jis'),
  'data.reading': kept(1, 'ONNX model'),
  model: [{ value: 'net.onnx', only: 'ONNX model', afterFrom: 'next.onnx' }, kept(100, 'private script')],
  weights: { value: 'pretrained.safetensors', afterFrom: 'next.safetensors' },
  'modelFile.sha256': readAgain(digest('1')),
  'modelFile.bytes': readAgain(400),
  'modelFile.parameters': readAgain(100),
  'modelFile.categories': readAgain([3]),
  'modelFile.hasFoundersClasses': readAgain(true),
  'modelFile.facts': readAgain(digest('2')),
  firstModel: readAgain(digest('3'), 'private script'),
  'scriptModel.buffers': readAgain(4, 'private script'),
  'scriptModel.exact.values': readAgain(2, 'private script'),
  'scriptModel.exact.names': readAgain('variance', 'private script'),
  'scriptModel.frozen': readAgain(digest('4'), 'private script'),
  'scriptModel.facts': readAgain({}, 'private script'),
  'scriptModel.statistics': readAgain(digest('5'), 'private script'),
  'scriptModel.afterStatistics': readAgain(true, 'private script'),
  'scriptModel.wishedTables': readAgain('auto', 'private script'),
  'continues.swarm': { value: digest('6'), afterRounds: derived, afterFrom: reset },
  'continues.run': { value: '7'.repeat(32), afterRounds: derived, afterFrom: reset },
  'continues.step': { value: 10, afterRounds: 30, afterFrom: reset },
  'continues.members': { value: peers, afterFrom: reset },
  config: kept({ lr: 0.001, net: '1.0', deep: true }),
  // The command refuses --rounds for the run of a study.
  'studyRun.study': { value: digest('8'), afterFrom: reset },
  'studyRun.number': { value: 3, afterFrom: reset },
  'studyRun.scriptSteps': { value: 7, afterFrom: reset },
  // The earlier run has added 20 rounds to 10.
  'training.steps': { value: 30, afterRounds: totalRounds, afterFrom: 20 },
  'training.batch': kept(5),
  'training.batches': kept('uniform'),
  'training.momentum': kept(0.5),
  'training.weightDecay': kept(0.01),
  'training.learningRate.kind': kept('inverse'),
  'training.learningRate.rate': kept(1e-7),
  'training.learningRate.factor': kept(0.7),
  'training.learningRate.everySteps': kept(3),
  'training.learningRate.decay': kept(0.2),
  'training.learningRate.warmUp': kept(2),
  'training.weightPrior': kept(1.5),
  'training.softMask': kept(3),
  'training.optimiser.kind': kept('adamw'),
  'training.optimiser.momentum': kept(0.1),
  'training.optimiser.beta1': kept(0.8),
  'training.optimiser.beta2': kept(0.95),
  'training.optimiser.epsilon': kept(1e-6),
  'training.train': kept(['*.weight']),
  'training.freeze': kept(['*body*']),
  'training.loss': kept('mse'),
  'training.scriptMomentum': kept(0.3),
  'privacy.epsilon': kept(2, 'private script'),
  'privacy.delta': kept(1e-7, 'private script'),
  'privacy.sampling': kept(0.05, 'private script'),
  'privacy.clip': kept(0.5, 'private script'),
  'agreement.protocol': kept('local-steps:local=3'),
  'agreement.profile': kept('proven'),
  'agreement.halvings': kept(2),
  'agreement.rounds': kept(3),
  'agreement.modelRounds': kept(4),
  'agreement.growingBatch': kept(true),
  'agreement.rule': kept('lenient>clamp'),
  'agreement.modelRule': kept('median'),
  'agreement.gradientBits': kept(8),
  'agreement.equalModels': kept(true),
  'agreement.boundedTraffic': kept(true),
  'agreement.tableLeeway': kept(true),
  'agreement.measuringRound': kept(true),
  'agreement.sparseColumns': kept(true),
  'agreement.commitReveal': kept(false),
  'agreement.serverOptimiser': kept('nesterov:momentum=0.5'),
  lookupTables: { value: [{ name: 'wards', start: 0, end: 12 }], afterFrom: 'auto' },
  'synchrony.policy': kept('quorum'),
  'synchrony.late': kept(0),
  'synchrony.deadlineMs': kept(1234),
  'synchrony.missLimit': kept(5),
  'synchrony.waitForSlow': kept(false),
  'synchrony.timetable': kept(true),
  'synchrony.roundLimitMs': kept(7_200_000),
  'synchrony.minMbitPerSecond': kept(0.5),
  'membership.policy': kept('listed'),
  'membership.peers': { value: peers, afterFrom: peers.toSorted() },
  'membership.waitForAbsentMs': kept(600_000),
  'membership.names': kept({ [second.peer]: 'Geneva' }),
  // Only servers need a reserved role once the members are listed.
  'membership.roles': { value: { peer: [third.peer] }, afterRounds: reset },
  'membership.evaluators': kept([evaluator.peer], 'ONNX model'),
  'membership.sizes': kept({ [second.peer]: 200 }),
  'evaluation.everySteps': kept(3),
  'evaluation.samples': kept(77),
  saveEverySteps: kept(4),
  'limits.window': kept(6),
  'limits.inlineBytes': kept(1000),
  'limits.readyTimeoutMs': kept(5000),
  'limits.lingerMs': kept(6000),
}
