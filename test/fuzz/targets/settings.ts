/** The settings that a founder sends, swarm files, and the format of samples in a trained model. */
import type { ResolvedSwarm } from '../../../src/daemon/swarm/resolve-swarm.ts'
import { parseSwarmDescription, parseSwarmFile } from '../../../src/daemon/swarm/swarm-file.ts'
import { decodeSampleFormat } from '../../../src/data/decode-facts.ts'
import { oneOf, refusing } from '../target.ts'

const assess = ({ protocol, plan }: ResolvedSwarm) => protocol.assess(plan)

export const fuzz = oneOf(
  refusing((bytes) => assess(parseSwarmDescription(bytes.toString()))),
  refusing((bytes) => assess(parseSwarmFile(bytes.toString()))),
  (bytes) => decodeSampleFormat(bytes.toString()) !== undefined,
)
