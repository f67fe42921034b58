/** The study of a rehearsal: the user's study file, with new keys in place of the real sites. */
import { readFile } from 'node:fs/promises'
import { stringify } from 'yaml'
import * as z from 'zod'
import type { PeerId } from '../messaging/mesh.ts'
import { newIdentity } from '../peer/identity.ts'
import { swarmError } from '../settings/swarm-file/errors.ts'
import { checkSettings } from '../settings/swarm-file/resolve-swarm.ts'
import { parseSettingsYaml } from '../settings/swarm-file/swarm-file.ts'
import { swarmSchema } from '../settings/swarm-file/swarm-schema.ts'
import { describeAllowed, withSettings } from '../util/settings-table.ts'
import { parseStudyFile, type Study } from './study-file.ts'

/** The fields that name sites. Until the sites have sent their keys, they may be missing or hold any placeholder. */
const draftSchema = z.looseObject({
  n: swarmSchema.shape.n,
  membership: z
    .looseObject({
      peers: z.array(z.string()).optional(),
      names: z.record(z.string(), z.string()).optional(),
      sizes: z.record(z.string(), z.unknown()).optional(),
    })
    .optional(),
  study: describeAllowed(
    'the section that medoid init --study writes',
    z.looseObject({ founder: z.string().nullish() }),
  ),
})
export type StudyDraft = z.infer<typeof draftSchema>

/** @throws SWARM_* */
export async function readStudyDraft(path: string): Promise<StudyDraft> {
  const text = await readFile(path, 'utf8').catch((cause: Error) => {
    throw swarmError({ code: 'SWARM_UNREADABLE', path, reason: cause.message }, { cause })
  })
  return parseStudyDraft(text)
}

/** @throws SWARM_* */
export const parseStudyDraft = (text: string): StudyDraft =>
  checkSettings(draftSchema, parseSettingsYaml(text) ?? {})

/** Returns the study with new keys for all its sites. @throws SWARM_* */
export async function withNewSites(draft: StudyDraft): Promise<Study> {
  const standIns = await Promise.all(Array.from({ length: draft.n }, async () => (await newIdentity()).peer))
  return withStandIns(draft, standIns)
}

/**
 * @param standIns `draft.n` peers, the founder first. Each gets the name and size of the real site at its place
 * @throws SWARM_*
 */
export function withStandIns(draft: StudyDraft, standIns: readonly PeerId[]): Study {
  const { peers: listed = [], names: realNames = {}, sizes: realSizes } = draft.membership ?? {}
  const real = [...new Set([draft.study.founder, ...listed])]
  if (real.length > draft.n) {
    const allowed = `${real.length}: the founder and the members in membership.peers`
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'n', value: `${draft.n}`, allowed })
  }
  const names = Object.fromEntries(
    standIns.map((peer, i) => [peer, realNames[real[i] ?? ''] ?? `site-${i + 1}`]),
  )
  const sizes =
    realSizes &&
    Object.fromEntries(
      Object.entries(realSizes).map(([peer, size]) => [standIns[real.indexOf(peer)] ?? peer, size]),
    )
  const membership = { ...draft.membership, policy: 'listed', peers: standIns, names, sizes }
  const written = { ...draft, membership, study: { ...draft.study, founder: standIns[0] } }
  const { defaults } = parseStudyFile(stringify(written))
  // All sites of a rehearsal are there, so one that fails must end the run, and not make the others wait.
  const values = { ...defaults, defaults: 'plain', 'membership.waitForAbsentMs': undefined }
  return parseStudyFile(stringify(withSettings(written, values)))
}
