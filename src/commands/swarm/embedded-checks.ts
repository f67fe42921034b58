/**
 * The checks of `medoid up` that the daemon itself does not make, for `runDaemon`. Earlier releases accepted these options,
 * so most checks warn where the command refuses.
 */

import { bringsLearner } from '../../daemon/start/options.ts'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { readMembership } from '../../state/state-directory.ts'
import { readOptions } from '../../state/stored-options.ts'
import { editionWarning } from '../../swarm-file/resolve-swarm.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { commandError } from '../shared/errors.ts'
import { checkPersonalise } from '../shared/options.ts'
import { rejectDatasetAsStateDirectory } from './choose-state-directory.ts'
import type { EmbeddedPeerOptions } from './embedded-options.ts'

/** The longest delay that a timer of Node.js can have. */
const maxTimeoutMs = 2 ** 31 - 1

const badOption = (option: string, value: unknown, allowed: string): CodedError =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value: `${value}`, allowed })

/** Returns the warnings about `options`. It creates no file. @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT */
export async function checkEmbeddedOptions(options: EmbeddedPeerOptions): Promise<CodedError[]> {
  checkScriptOptions(options)
  checkOutcomeOptions(options)

  return [
    await missingScriptWarning(options),
    options.origin.kind === 'found' ? editionWarning(options.origin.swarm) : undefined,
    await stateDirectoryWarning(options),
    ...networkWarnings(options),
    ...valueWarnings(options),
    await forgottenOptionsWarning(options),
    ...unknownOptionWarnings(options),
  ].filter((warning) => warning !== undefined)
}

function checkScriptOptions({ trainer, trainerTimeoutMs: ms, ...options }: EmbeddedPeerOptions): void {
  if (ms !== undefined && !(trainer !== undefined && ms >= 1 && ms <= maxTimeoutMs))
    throw badOption('trainerTimeoutMs', ms, `from 1 to ${maxTimeoutMs}, and only with trainer`)
  if (trainer === undefined) return
  if (typeof trainer !== 'string' || trainer.trim() === '')
    throw badOption('trainer', trainer, "a shell command, such as 'node train.ts'")

  const { learner, learnerFor, commonTest, backend = 'auto' } = options
  for (const [name, isGiven] of Object.entries({
    learner,
    learnerFor,
    commonTest,
    backend: backend !== 'auto',
  }))
    if (isGiven) throw commandError({ code: 'COMMAND_CONFLICT', options: `trainer and ${name}` })
}

/** medoid cannot start a program's own learner a second time. */
function checkOutcomeOptions({ baseline, personalise, metric, own, ...options }: EmbeddedPeerOptions): void {
  checkPersonalise({ baseline, personalise, own })
  if (!bringsLearner(options)) return
  for (const [name, isGiven] of Object.entries({ baseline, personalise, metric }))
    if (isGiven) throw commandError({ code: 'COMMAND_CONFLICT', options: `learner and ${name}` })
}

const bringsModel = (options: EmbeddedPeerOptions): boolean =>
  options.trainer !== undefined || bringsLearner(options)

/** Refuses a new run on MNIST. A stored run must go on, and a program that names data or a model may mean them. */
async function missingScriptWarning(options: EmbeddedPeerOptions): Promise<CodedError | undefined> {
  const { origin, data, dataset } = options
  if (origin.kind !== 'found' || !origin.swarm.isForScript || bringsModel(options)) return undefined
  const { modelKind, settings } = origin.swarm
  // The daemon refuses this with DAEMON_NO_LEARNER.
  if (modelKind === 'own') return undefined

  const error = commandError({
    code: 'COMMAND_BAD_OPTION',
    option: 'trainer',
    allowed: `the command of your script, such as '${exampleTrainer()}', because the swarm file is for a script`,
    explanation: `Without it, the model would be ${settings.model}.`,
  })
  const isOnMnist = settings.task.data === 'mnist' && (dataset ?? origin.swarm.dataset) === undefined
  if (isOnMnist && modelKind === 'reference' && (await readMembership(data)) === undefined) throw error
  return error
}

async function stateDirectoryWarning(options: EmbeddedPeerOptions): Promise<CodedError | undefined> {
  const { origin, data, dataset = origin.kind === 'found' ? origin.swarm.dataset : undefined } = options
  if (dataset !== undefined || bringsModel(options)) return undefined
  try {
    await rejectDatasetAsStateDirectory(data)
    return undefined
  } catch (error) {
    if (!isCodedError(error)) throw error
    return badOption(
      'data',
      data,
      "a directory for this peer's key and model. Name your samples with dataset",
    )
  }
}

function networkWarnings({ origin, listen, announce = [], upnp }: EmbeddedPeerOptions): CodedError[] {
  const isDialOnly = listen?.length === 0
  const hasJoiners = origin.kind === 'found' && origin.swarm.settings.n > 1
  const conflicts = {
    'An empty listen and founding a swarm, whose joiners dial the founder,': isDialOnly && hasJoiners,
    'An empty listen and announce': isDialOnly && announce.length > 0,
    'An empty listen and upnp': isDialOnly && upnp,
    'upnp and announce': upnp && announce.length > 0,
  }
  return Object.entries(conflicts).flatMap(([options, isGiven]) =>
    isGiven ? commandError({ code: 'COMMAND_CONFLICT', options }) : [],
  )
}

function valueWarnings({ origin, minCount, scriptDigest }: EmbeddedPeerOptions): CodedError[] {
  const digests = { 'origin.swarmId': origin.kind === 'join' ? origin.swarmId : undefined, scriptDigest }
  const warnings = Object.entries(digests).flatMap(([name, value]) =>
    value === undefined || /^[0-9a-f]{64}$/.test(value)
      ? []
      : badOption(name, value, '64 hexadecimal digits in lower case'),
  )
  if (minCount !== undefined && !(Number.isInteger(minCount) && minCount >= 0))
    warnings.push(badOption('minCount', minCount, 'a whole number'))
  return warnings
}

/** `medoid up` repeats these options of its last start, which choose the member's data and limit what others get. */
async function forgottenOptionsWarning(given: EmbeddedPeerOptions): Promise<CodedError | undefined> {
  const stored = await readOptions(given.data).catch(() => undefined)
  if (stored === undefined) return undefined
  const { network, other } = stored
  const isRemembered = {
    dataset: other.dataset !== undefined && other.dataset !== other.datasetOfFile,
    minCount: other.minCount !== undefined,
    evaluateOnly: other.evaluateOnly,
    listen: network.dialOnly || network.listen.length > 0,
  }
  const options = Object.entries(isRemembered).flatMap(([name, isSet]) =>
    isSet && given[name as keyof typeof isRemembered] === undefined ? name : [],
  )
  if (options.length === 0) return undefined
  return commandError({ code: 'COMMAND_OPTIONS_NOT_RECALLED', options, data: given.data })
}

const knownOptions: Readonly<Record<keyof EmbeddedPeerOptions, true>> = {
  admitAnyone: true,
  announce: true,
  answerPoll: true,
  attack: true,
  backend: true,
  baseline: true,
  best: true,
  budget: true,
  calibration: true,
  certificate: true,
  commonTest: true,
  data: true,
  dataset: true,
  epsilon: true,
  evaluateOnly: true,
  learner: true,
  learnerFor: true,
  learnerNeedsNumber: true,
  ledger: true,
  listen: true,
  log: true,
  mdns: true,
  metric: true,
  minCount: true,
  name: true,
  onEvaluation: true,
  onFinished: true,
  onPublished: true,
  onRunning: true,
  onSettings: true,
  onWarning: true,
  origin: true,
  outsideProof: true,
  own: true,
  ownRule: true,
  personalise: true,
  publishMetrics: true,
  publishScores: true,
  roundStop: true,
  rules: true,
  scriptDigest: true,
  signal: true,
  stream: true,
  trainer: true,
  trainerTimeoutMs: true,
  unit: true,
  upnp: true,
}

/** Node.js runs a TypeScript program without checking its types. */
function unknownOptionWarnings(options: EmbeddedPeerOptions): CodedError[] {
  return Object.entries(options)
    .filter(([name, value]) => value !== undefined && !Object.hasOwn(knownOptions, name))
    .map(([option]) => commandError({ code: 'COMMAND_UNKNOWN_OPTION', option }))
}
