/** `swarm.json` and `changes.json` have no checksum. Their signatures show damage. */
import * as z from 'zod'
import { verifyRoster } from '../../../peer/membership/roster.ts'
import { verifyDocument } from '../../../peer/membership/swarm-document.ts'
import { stateError } from '../errors.ts'
import { readRoster } from '../run-state.ts'
import type { StoredMembership } from '../state-directory.ts'
import { type StateFileName, statePath } from '../state-files.ts'
import { parseJson, readIfExists } from '../stored-file.ts'

/** Like `readRoster`, for a command that builds on the result without asking other members. @throws DAEMON_FILE_DAMAGED */
export async function readVerifiedRoster(data: string, membership: StoredMembership) {
  const refuse = (name: StateFileName, cause?: unknown) => {
    throw stateError({ code: 'DAEMON_FILE_DAMAGED', path: statePath(data, name) }, { cause })
  }
  const { document, signed } = membership
  await verifyDocument(document).catch((cause) => refuse('swarm.json', cause))
  const roster = await readRoster(data, membership)
  const expected = { document, roles: roster.swarm.roles, self: undefined }
  await verifyRoster(signed, expected).catch((cause) => refuse('swarm.json', cause))
  const validChanges = roster.history.current.changes
  if (validChanges < (await countStoredChanges(data, signed.roster.run))) refuse('changes.json')
  return roster
}

async function countStoredChanges(data: string, run: string): Promise<number> {
  const schema = z.object({ run: z.literal(run), changes: z.array(z.unknown()) })
  const text = await readIfExists(statePath(data, 'changes.json'))
  return schema.safeParse(parseJson(text ?? '')).data?.changes.length ?? 0
}
