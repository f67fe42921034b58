/** Reads the pieces of a finished run that another site of the study has asked for. */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import { modelPath } from '../../daemon/state/state-directory.ts'
import { statePath } from '../../daemon/state/state-files.ts'
import { openPortableModel } from '../../results/record/portable-model.ts'
import { hasResult } from '../history.ts'
import type { StudySite } from '../site.ts'
import { runPaths } from '../study-directory.ts'
import { readSummaries, type StoredSummary, signOwnSummary } from './site-summary.ts'
import type { FilePiece, PieceRequest } from './transfer-messages.ts'

interface Serving {
  readonly pieceBytes: number
  /** Whether another site's summary may be passed on. */
  readonly isCurrent: (summary: StoredSummary) => boolean
}

export async function readPiece(
  site: StudySite,
  request: PieceRequest,
  serving: Serving,
): Promise<FilePiece> {
  const isServed = site.book.has(request.run) && hasResult(site.book.get(request.run))
  const found = isServed ? await readBytes(site, request, serving).catch(() => undefined) : undefined
  if (found === undefined || found.bytes.length === 0) return request
  const { fileBytes, bytes } = found
  return { ...request, content: { fileBytes, base64: Buffer.from(bytes).toString('base64') } }
}

async function readBytes(
  { book, options }: StudySite,
  { run, file, offset }: PieceRequest,
  { pieceBytes, isCurrent }: Serving,
): Promise<{ fileBytes: number; bytes: Uint8Array }> {
  const { state } = runPaths(options.data, run)
  switch (file) {
    case 'model': {
      await using model = await openPortableModel(modelPath(state))
      return { fileBytes: model.bytes, bytes: await model.read(offset, pieceBytes) }
    }
    case 'record': {
      const path = statePath(state, 'record.json')
      const { size } = await stat(path)
      const range = { start: offset, end: offset + pieceBytes - 1 }
      return { fileBytes: size, bytes: await buffer(createReadStream(path, range)) }
    }
    case 'summaries': {
      const others = [...(await readSummaries(options.data, run)).values()].filter(isCurrent)
      const all = [await signOwnSummary(options, book.get(run)), ...others.map(({ signed }) => signed)]
      const text = Buffer.from(JSON.stringify(all))
      return { fileBytes: text.length, bytes: text.subarray(offset, offset + pieceBytes) }
    }
  }
}
