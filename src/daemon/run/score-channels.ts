/** The two reports that a member may publish in a run. Each has its own consent, protocols and signatures. */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { maxScoresBytes } from '../../peer/limits/notes.ts'
import { ownPublicationSchema, publicationSchema } from '../state/stored-scores.ts'

export interface SignedPublication {
  readonly step: number
  readonly signature?: string | undefined
}

/** The publication is checked apart, so that the results can name the sender of an invalid one. */
const message = z.object({
  run: z.string().max(128),
  publication: z.unknown().optional(),
  /** Whether the sender is still working on its publication. */
  isComing: z.literal(true).optional(),
})

const isListOfTexts = (list: unknown) => Array.isArray(list) && list.every((peer) => typeof peer === 'string')

function channelOf<Publication extends SignedPublication>(
  name: 'scores' | 'own-scores',
  copiesName: 'score-copies' | 'own-score-copies',
  schema: z.ZodType<Publication>,
) {
  const copies = {
    name: copiesName,
    request: z.object({ run: z.string().max(128), wanted: z.custom<PeerId[]>(isListOfTexts) }),
    answer: z.object({ copy: z.object({ peer: z.string(), publication: schema }).optional() }),
    maxBytes: maxScoresBytes,
  }
  return { schema, exchange: { name, request: message, answer: message, maxBytes: maxScoresBytes }, copies }
}

export type ScoreChannel<Publication extends SignedPublication> = ReturnType<typeof channelOf<Publication>>

/** `--publish-scores`: the global model's grouped scores. */
export const globalChannel = channelOf('scores', 'score-copies', publicationSchema)

/** `--publish-own`: the personalised model's grouped scores, and the gain over training alone. */
export const ownChannel = channelOf('own-scores', 'own-score-copies', ownPublicationSchema)
