import { heldSharesPass } from '../agreement/held-tensors.ts'
import type { BlockPass } from '../util/block-pass.ts'
import { constrainedTensorsPass } from './local-steps/optimiser/constraint-guard.ts'
import { distancePass } from './local-steps/optimiser/gap-guard.ts'
import { idleUpdatePass } from './local-steps/optimiser/idle-rounds.ts'
import { dropLeadPass, nesterovPass, serverAdamPass } from './local-steps/optimiser/optimiser-passes.ts'
import { encodeUpdatePass } from './local-steps/updates/encode-pass.ts'
import {
  applyUpdatePass,
  digestPass,
  sameBytesPass,
  updateFaultPass,
} from './local-steps/updates/update-passes.ts'

/** The passes that a protocol with `canStream` may ask its mesh to run. A thread finds them here by their names. */
export const protocolPasses: readonly BlockPass<unknown, unknown>[] = [
  applyUpdatePass,
  constrainedTensorsPass,
  digestPass,
  distancePass,
  dropLeadPass,
  encodeUpdatePass,
  heldSharesPass,
  idleUpdatePass,
  nesterovPass,
  sameBytesPass,
  serverAdamPass,
  updateFaultPass,
]
