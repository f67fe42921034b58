/**
 * Keeps a restarted peer from contradicting its earlier messages.
 *
 * Before training, members agree on how to encode their data. A peer's messages in that phase depend on which messages
 * reached it in time. So after a restart it could sign a different message under the same tag, which the others would
 * treat as an attack.
 */
import { basename, dirname } from 'node:path'
import * as z from 'zod'
import type { Mesh } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import { withChecksum } from '../../util/checksums/json-checksum.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { daemonError } from '../errors.ts'
import { stateError } from '../state/errors.ts'
import { parseJson, readIfExists } from '../state/stored-file.ts'

/** The file of sent messages. It maps each tag to its payload in base64. */
const sentSchema = z.record(z.string(), z.base64())

/**
 * Wraps `mesh` so that a restarted peer repeats its earlier messages instead of contradicting them. The first payload
 * for each tag is saved in the file `path` before it is sent. Publishing that tag again sends the saved payload.
 * `publish` can reject with DAEMON_CANNOT_RECORD.
 *
 * @throws DAEMON_LOST_MESSAGES if the file exists, but is unreadable or damaged
 */
export async function repeatPublished(mesh: Mesh, path: string): Promise<Mesh> {
  const sent = await readSent(path)
  const write = () =>
    writeFileAtomic(path, withChecksum(JSON.stringify(sent)), { mode: 0o600 }).catch((cause: Error) => {
      throw stateError(
        { code: 'DAEMON_CANNOT_RECORD', data: dirname(path), file: basename(path), reason: cause.message },
        { cause },
      )
    })
  let written = Promise.resolve()
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      const first = sent[formatTag(tag)] ?? Buffer.from(payload).toString('base64')
      sent[formatTag(tag)] = first
      written = written.then(write)
      await written
      await mesh.publish(tag, new Uint8Array(Buffer.from(first, 'base64')), options)
    },
  })
}

async function readSent(path: string): Promise<z.infer<typeof sentSchema>> {
  const text = await readIfExists(path).catch((cause: Error) => {
    throw daemonError({ code: 'DAEMON_LOST_MESSAGES', path, reason: cause.message }, { cause })
  })
  const { data: sent } = sentSchema.safeParse(parseJson(text ?? '{}'))
  if (sent === undefined) throw daemonError({ code: 'DAEMON_LOST_MESSAGES', path, reason: 'it is damaged' })
  return sent
}
