/** A study of four sites for tests, and the settings that an honest founder signs for its runs. */

import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { stringify } from 'yaml'
import { admitOnly } from '../../../src/cli/swarm/init.ts'
import { scriptProtocol } from '../../../src/daemon/learner/script-facts.ts'
import type { Identity } from '../../../src/peer/identity.ts'
import { applyAssignments } from '../../../src/settings/init/assignments.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import type { SwarmSettings } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { parseStudyFile, type Study } from '../../../src/study/study-file.ts'

/** The fuzzer's corpus names these keys, so they must not change. */
async function fixedIdentity(seed: number): Promise<Identity> {
  const key = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(seed))
  return { key, peer: peerIdFromPrivateKey(key).toString() }
}

/** Bern is the founder. */
export const keys = {
  Bern: await fixedIdentity(1),
  Geneva: await fixedIdentity(2),
  Lugano: await fixedIdentity(3),
  Zurich: await fixedIdentity(4),
}

/** Sites that the study file does not list. */
export const newKeys = { Basel: await fixedIdentity(5), Chur: await fixedIdentity(6) }

/**
 * Its runs need all sites, unless `changes` set `membership.waitForAbsentMs`.
 *
 * @param changes assignments as for `--set`, also in the section `study`
 */
export function acceptedStudy(...changes: string[]): Study {
  const { settings } = newSwarm([
    ...admitOnly([keys.Geneva.peer, keys.Lugano.peer, keys.Zurich.peer]),
    ...Object.entries(keys).map(([name, { peer }]) => `membership.names.${peer}=${name}`),
    'config={lr: 0.01, net: small, epochs: 1}',
  ])
  const vary = { 'config.lr': { min: 0.001, max: 0.1 }, 'config.net': ['small', 'large'] }
  const study = { founder: keys.Bern.peer, vary }
  const { waitForAbsentMs, ...membership } = settings.membership
  return parseStudyFile(
    stringify(applyAssignments(changes, { defaults: 'plain', ...settings, membership, study }), {
      aliasDuplicateObjects: false,
    }),
  )
}

/** @param forged what a dishonest founder changes */
export function signedDescription(settings: SwarmSettings, ...forged: string[]): string {
  const ofScript = [
    'model=2',
    `firstModel=${'a'.repeat(64)}`,
    'scriptModel={buffers: 0}',
    `agreement.protocol=${scriptProtocol(settings)}`,
  ]
  const signed = applyAssignments([...ofScript, ...forged], { ...settings, lookupTables: undefined })
  return JSON.stringify(signed, (_, value) => value ?? undefined)
}
