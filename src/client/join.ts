/** Checks a script's model and options, and connects it to medoid. */
import { AloneLink } from './alone-link.ts'
import type { ClientOptions as JoinOptions, PrivateSwarm, Swarm } from './api.ts'
import { statisticsForHello } from './common-statistics.ts'
import { DaemonLink } from './daemon-link.ts'
import { phase } from './environment.ts'
import { badValueError, clientError } from './errors.ts'
import { statedFacts } from './facts.ts'
import { downloadValues, listTensors } from './model-tensors.ts'
import type { ModelInput } from './model-types.ts'
import { warnOfOldNode } from './node-version.ts'
import { openExchange } from './open-exchange.ts'
import { isPlainObject } from './plain-object.ts'
import { PrivateSteps } from './private/private-steps.ts'
import { SwarmLoop } from './swarm-loop.ts'
import { guardOriginals } from './write-guard.ts'

const flagOptions = ['stableNames']
const functionOptions = ['evaluate', 'validate']
const listOptions = ['exchange', 'local', 'tables', 'exact']

/** Each step draws a random number for every record, and a batch holds its indices in 32 bits. */
const maxRecords = 2 ** 32 - 1

const isRecordCount = (value: unknown): boolean =>
  typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= maxRecords

/** The features of the Python client that this one lacks, by the names of their options. */
const unsupported = [
  {
    option: /priva/i,
    feature: 'other options of privacy than privateRecords',
    remedy: 'Pass privateRecords, and choose epsilon in the swarm file (docs/guides/privacy.md)',
  },
  {
    option: /statistics/i,
    feature: 'common statistics as an option of join',
    remedy: 'Await medoid.commonStatistics before join',
  },
  {
    option: /^(?:schedules|optimizers)$/,
    feature: 'schedulers and checks of optimisers',
    remedy: 'Compute the learning rate from swarm.round',
  },
]

/** With `privateRecords`, the script trains with differential privacy, by `privateStep`. */
export function joinSwarm<Parts = never, Evaluated = never, Validated = never>(
  model: ModelInput<Parts>,
  options: JoinOptions<Evaluated, Validated> & { readonly privateRecords: number },
): Promise<PrivateSwarm>
/**
 * Connects the script to medoid and registers its initial model. Without medoid, the script trains alone.
 *
 * @param model is changed in place
 * @throws CLIENT_BAD_MODEL, CLIENT_BAD_VALUE, CLIENT_UNSUPPORTED, CLIENT_NOT_PRIVATE, CLIENT_GPU_FAILED, CLIENT_NO_DAEMON
 */
export function joinSwarm<Parts = never, Evaluated = never, Validated = never>(
  model: ModelInput<Parts>,
  options?: JoinOptions<Evaluated, Validated>,
): Promise<Swarm>
export async function joinSwarm(model: unknown, options: JoinOptions = {}): Promise<PrivateSwarm> {
  warnOfOldNode()
  checkOptions(options)
  const { evaluate, validate, privateRecords: records } = options
  await downloadValues(listTensors(model))
  const exchange = openExchange(model, options)
  const privateSteps = records === undefined ? undefined : await PrivateSteps.open(model, exchange, records)
  const facts = await statedFacts(options.facts ?? {})
  const statistics = statisticsForHello()
  guardOriginals()
  const socket = process.env.MEDOID_SOCKET
  const link = socket ? await DaemonLink.open(socket) : new AloneLink(records)
  const memory = await link.greet({
    ...exchange.description,
    ...(Object.keys(facts).length > 0 && { facts }),
    ...(statistics && { statistics }),
    ...(records !== undefined && { private: true, records }),
    evaluates: evaluate !== undefined,
    validates: validate !== undefined,
  })
  if (memory !== undefined) exchange.store(memory)
  link.write({ kind: 'ready' })
  const swarm = new SwarmLoop({
    model,
    link,
    memory,
    exchange,
    privateSteps,
    measures: { evaluate, validate },
  })
  // medoid has seen all that it needs, and kills the script while it waits here.
  if (socket && (phase === 'check' || phase === 'probe')) await swarm.receive()
  return swarm
}

function checkOptions(options: unknown): void {
  if (!isPlainObject(options))
    throw badValueError(
      'The second argument of join is no object of options',
      'Write join(model, { evaluate })',
    )
  for (const [name, value] of Object.entries(options)) {
    // `statedFacts` checks the facts.
    if (value === undefined || name === 'facts') continue
    if (name === 'privateRecords') {
      if (isRecordCount(value)) continue
      throw badValueError(
        `The option privateRecords is no whole number from 1 to ${maxRecords}`,
        'Pass the number of training records, such as xs.shape[0]',
      )
    }
    const lack = unsupported.find(({ option }) => option.test(name))
    if (lack !== undefined)
      throw clientError({ code: 'CLIENT_UNSUPPORTED', feature: lack.feature, remedy: lack.remedy })
    if (functionOptions.includes(name)) {
      if (typeof value !== 'function')
        throw badValueError(`The option ${name} is no function`, 'Pass it without calling it')
    } else if (flagOptions.includes(name)) {
      if (typeof value !== 'boolean')
        throw badValueError(`The option ${name} is no boolean`, 'Pass true or false')
    } else if (!listOptions.includes(name))
      throw badValueError(
        `join has no option ${name}`,
        `It has ${[...functionOptions, 'facts', ...listOptions, ...flagOptions, 'privateRecords'].join(', ')}`,
      )
    else if (!Array.isArray(value) || !value.every((pattern) => typeof pattern === 'string'))
      throw badValueError(`The option ${name} is no list of names`, "Pass a list such as ['head/*']")
  }
  const { evaluate, validate } = options as JoinOptions
  if (validate !== undefined && (evaluate === undefined || evaluate === validate))
    throw badValueError('validate uses held-out training samples', 'Pass evaluate too, as another function')
}
