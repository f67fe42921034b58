/** Reads medoid's files without medoid's readers, so that a fault in those cannot hide itself. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const digestOf = (bytes: Buffer | string) => createHash('sha256').update(bytes).digest('hex')

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

export const readBytes = (path: string) => unlessMissing(() => readFileSync(path))
export const readText = (path: string) => readBytes(path)?.toString() ?? ''
export const readJson = <T>(path: string): T | undefined =>
  unlessMissing(() => JSON.parse(readFileSync(path, 'utf8')))

/** Returns the relative paths of all regular files. Follows no link. */
export function filesUnder(folder: string): string[] {
  return (unlessMissing(() => readdirSync(folder, { withFileTypes: true })) ?? []).flatMap((entry) => {
    if (entry.isDirectory()) return filesUnder(join(folder, entry.name)).map((path) => join(entry.name, path))
    return entry.isFile() ? [entry.name] : []
  })
}

export function readModel(path: string) {
  const bytes = readBytes(path)
  if (bytes === undefined) return undefined
  const end = 8 + bytes.readUInt32LE()
  const header = JSON.parse(bytes.toString('utf8', 8, end))
  const data = new Uint8Array(bytes.subarray(end)).buffer
  return {
    step: Number(header.__metadata__.step),
    swarm: String(header.__metadata__.swarm),
    get weights() {
      return digestOf(bytes.subarray(end))
    },
    /** All tensors, in the order of the file. */
    values: new Float32Array(data),
    tensor: (name: string) => [...new Float32Array(data.slice(...header[name].data_offsets))],
  }
}

/** Returns the statements of a record, with their signers. */
export function readStatements(path: string) {
  const record = readJson<{ envelopes: { payload: string; signatures: { keyid: string }[] }[] }>(path)
  return (record?.envelopes ?? []).map(({ payload, signatures }) => {
    const { predicate } = JSON.parse(Buffer.from(payload, 'base64').toString())
    return { signer: signatures[0]?.keyid, swarm: String(predicate.roster.roster.swarmId) }
  })
}
