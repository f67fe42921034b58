/** The settings that a founder sends, swarm files, and the format of samples in a trained model. */

import { decodeSampleFormat } from '../../../../src/data/decode-facts.ts'
import type { ResolvedSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import { parseSwarmDescription, parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { oneOf, refusing } from '../target.ts'

const assess = ({ protocol, plan }: ResolvedSwarm) => protocol.assess(plan)

export const fuzz = oneOf(
  refusing((bytes) => assess(parseSwarmDescription(bytes.toString()))),
  refusing((bytes) => assess(parseSwarmFile(bytes.toString()))),
  (bytes) => decodeSampleFormat(bytes.toString()) !== undefined,
)
