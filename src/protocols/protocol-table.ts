/** The table of protocols. src/protocols/papers/README.md says how to add one. */
import { agreementError } from '../agreement/errors.ts'
import { readParameters, splitName } from '../util/parameter.ts'
import { refuseLostMemory, refuseServerOptimiser } from './guard.ts'
import { learnRow } from './learn-row.ts'
import { localStepsRow } from './local-steps/local-steps-row.ts'
import { aggregathorRow } from './papers/aggregathor/aggregathor-row.ts'
import { allreduceRow } from './papers/averaging/allreduce.ts'
import { gossipAverageRow } from './papers/averaging/gossip-average.ts'
import { localSgdRow } from './papers/averaging/local-sgd.ts'
import { psAverageRow } from './papers/averaging/ps-average.ts'
import { btardRow } from './papers/btard/btard-row.ts'
import { byzsgdRow, guanyuRow } from './papers/byzsgd/byzsgd-row.ts'
import { clippedGossipRow, csPlusRow, gtsRow } from './papers/clipped-gossip/clipped-gossip-rows.ts'
import { dracoRow } from './papers/draco/draco-row.ts'
import { kardamRow } from './papers/kardam/kardam-row.ts'
import { liubeiRow } from './papers/liubei/liubei-row.ts'
import { monnaRow } from './papers/monna/monna-row.ts'
import { rpelRow } from './papers/rpel/rpel-row.ts'
import { twoServerRow } from './papers/two-server/two-server-row.ts'
import type { Protocol, ProtocolRow } from './protocol.ts'

export const protocolTable: Readonly<Record<string, ProtocolRow>> = {
  learn: learnRow,
  'local-steps': localStepsRow,
  aggregathor: aggregathorRow,
  draco: dracoRow,
  'two-server': twoServerRow,
  guanyu: guanyuRow,
  byzsgd: byzsgdRow,
  liubei: liubeiRow,
  monna: monnaRow,
  rpel: rpelRow,
  btard: btardRow,
  'ps-average': psAverageRow,
  'gossip-average': gossipAverageRow,
  allreduce: allreduceRow,
  'local-sgd': localSgdRow,
  'clipped-gossip': clippedGossipRow,
  'cs-plus': csPlusRow,
  gts: gtsRow,
  kardam: kardamRow,
}

/**
 * Reads a protocol with its parameters: `learn`, `draco:code=cyclic`, `byzsgd:servers=5,gather=10`.
 *
 * @throws AGREEMENT_UNKNOWN_PROTOCOL, AGREEMENT_BAD_PARAMETER
 */
export function parseProtocol(text: string): Protocol {
  const { name, row, values, given } = readProtocolText(text)
  const parameters = Object.entries(row.parameters)
    .filter(([parameter]) => given.has(parameter) || !row.printedIfGiven?.includes(parameter))
    .map(([parameter, { default: defaultValue }]) => `${parameter}=${given.get(parameter) ?? defaultValue}`)
  const made = row.make(values)
  return {
    text: [name, parameters.join(',')].filter(Boolean).join(':'),
    ...made,
    assess: (plan) => refuseLostMemory(made, plan) ?? refuseServerOptimiser(made, plan) ?? made.assess(plan),
  }
}

/**
 * Adds the defaults for training scripts to a protocol setting, except for parameters that the setting already has. For
 * example, `local-steps:bits=8` becomes `local-steps:local=1,bits=8`.
 *
 * @throws the errors of `parseProtocol`
 */
export function withTrainerDefaults(text: string): string {
  const { name, written, row, given } = readProtocolText(text)
  const added = Object.entries(row.trainerDefaults ?? {})
    .filter(([parameter]) => !given.has(parameter))
    .map(([parameter, value]) => `${parameter}=${value}`)
  return added.length === 0 ? text : `${name}:${[...added, written].filter(Boolean).join(',')}`
}

function readProtocolText(text: string) {
  const { name, parameters: written } = splitName(text)
  const row = Object.hasOwn(protocolTable, name) ? protocolTable[name] : undefined
  if (row === undefined)
    throw agreementError({ code: 'AGREEMENT_UNKNOWN_PROTOCOL', name, known: Object.keys(protocolTable) })
  const { values, given } = readParameters(row.parameters, written, (problem) => {
    const isValue = problem.kind === 'value'
    const allowed = isValue ? problem.allowed : problem.known
    const value = isValue ? `${problem.name}=${problem.value}` : problem.pair
    throw agreementError({ code: 'AGREEMENT_BAD_PARAMETER', protocol: name, value, allowed })
  })
  return { name, written, row, values, given }
}
