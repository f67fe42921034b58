/** The checks of `medoid up` that the daemon itself does not make, for `runDaemon`. */

import { bringsLearner } from '../../daemon/start/options.ts'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { rejectDatasetAsStateDirectory } from '../launch/choose-state-directory.ts'
import { checkPersonalise } from '../launch/origin-options.ts'
import { readMembership } from '../state/state-directory.ts'
import { readOptions } from '../state/stored-options.ts'
import type { EmbeddedPeerOptions } from './embedded-options.ts'

/** The longest delay that a timer of Node.js can have. */
const maxTimeoutMs = 2 ** 31 - 1

const badOption = (option: string, value: unknown, allowed: string): CodedError =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value: `${value}`, allowed })

/** Creates no file. @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT, COMMAND_UNKNOWN_OPTION, COMMAND_OPTIONS_NOT_RECALLED */
export async function checkEmbeddedOptions(options: EmbeddedPeerOptions): Promise<void> {
  checkOptionNames(options)
  checkScriptOptions(options)
  checkOutcomeOptions(options)
  checkNetworkOptions(options)
  checkValues(options)
  await checkScriptIsGiven(options)
  await checkStateDirectory(options)
  await checkRememberedOptions(options)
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

/** A stored run has signed its built-in model, and goes on with it. */
async function checkScriptIsGiven(options: EmbeddedPeerOptions): Promise<void> {
  const { origin, data } = options
  if (origin.kind !== 'found' || !origin.swarm.isForScript || bringsModel(options)) return
  const { modelKind, settings } = origin.swarm
  // The daemon refuses this with DAEMON_NO_LEARNER.
  if (modelKind === 'own' || (await readMembership(data)) !== undefined) return

  throw commandError({
    code: 'COMMAND_BAD_OPTION',
    option: 'trainer',
    allowed: `the command of your script, such as '${exampleTrainer()}', because the swarm file is for a script`,
    explanation: `Without it, the model would be ${settings.model}.`,
  })
}

async function checkStateDirectory(options: EmbeddedPeerOptions): Promise<void> {
  const { origin, data, dataset = origin.kind === 'found' ? origin.swarm.dataset : undefined } = options
  if (dataset !== undefined || bringsModel(options)) return
  try {
    await rejectDatasetAsStateDirectory(data)
  } catch (error) {
    if (!isCodedError(error)) throw error
    throw badOption(
      'data',
      data,
      "a directory for this member's key and model. Name your samples with dataset",
    )
  }
}

function checkNetworkOptions({ origin, listen, announce = [], upnp }: EmbeddedPeerOptions): void {
  const isDialOnly = listen?.length === 0
  const hasJoiners = origin.kind === 'found' && origin.swarm.settings.n > 1
  const conflicts = {
    'An empty listen and founding a swarm, whose joiners dial the founder,': isDialOnly && hasJoiners,
    'An empty listen and announce': isDialOnly && announce.length > 0,
    'An empty listen and upnp': isDialOnly && upnp,
    'upnp and announce': upnp && announce.length > 0,
  }
  for (const [options, isGiven] of Object.entries(conflicts))
    if (isGiven) throw commandError({ code: 'COMMAND_CONFLICT', options })
}

function checkValues({ origin, minCount, scriptDigest }: EmbeddedPeerOptions): void {
  const digests = { 'origin.swarmId': origin.kind === 'join' ? origin.swarmId : undefined, scriptDigest }
  for (const [name, value] of Object.entries(digests))
    if (value !== undefined && !/^[0-9a-f]{64}$/.test(value))
      throw badOption(name, value, '64 hexadecimal digits in lower case')
  if (minCount !== undefined && !(Number.isInteger(minCount) && minCount >= 0))
    throw badOption('minCount', minCount, 'a whole number')
}

/** `medoid up` repeats these options of its last start, which choose the member's data and limit what others get. */
async function checkRememberedOptions(given: EmbeddedPeerOptions): Promise<void> {
  const stored = await readOptions(given.data).catch(() => undefined)
  if (stored === undefined) return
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
  if (options.length > 0)
    throw commandError({ code: 'COMMAND_OPTIONS_NOT_RECALLED', options, data: given.data })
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
  statisticsSteps: true,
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
  publishOwn: true,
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
function checkOptionNames(options: EmbeddedPeerOptions): void {
  for (const [option, value] of Object.entries(options))
    if (value !== undefined && !Object.hasOwn(knownOptions, option))
      throw commandError({ code: 'COMMAND_UNKNOWN_OPTION', option })
}
