/**
 * Notes: members tell each other how their work goes, so that they wait for a large site and count its steps truly. A
 * note is sent when it has changed, or when its sender needs a fresh one in return. The answer is the receiver's note.
 *
 * A note needs no signature, because connections are authenticated and nobody forwards it.
 *
 *     {"size":17834,"isWorking":true,"voteMs":null,"untrained":[[7,"slow"]],"yours":[],"missedYou":0}
 */
import * as z from 'zod'
import { missCauses } from '../../util/format.ts'
import { comparedRounds, maxNoteBytes, maxNotedSteps, maxPatienceMs } from '../limits/notes.ts'
import { signedNameSchema } from '../membership/names.ts'

const steps = z.array(z.tuple([z.int().min(1), z.enum(missCauses)])).max(maxNotedSteps)

export const voteSchema = z.int().min(0).max(maxPatienceMs).nullable()

export const noteSchema = z.object({
  size: z.number().min(0).nullable(),
  isWorking: z.boolean(),
  voteMs: voteSchema,
  /** The sender's vote on the limit of a round. */
  limitVoteMs: z.int().min(1).max(maxPatienceMs).optional(),
  /** The sender's longest training so far. */
  trainingMs: z.int().min(0).optional(),
  /** Whether the sender is in an agreement on models. */
  isAgreeing: z.boolean().optional(),
  /** Whether the sender loads, evaluates or saves the model before its first round, or after the last one. */
  isMeasuring: z.boolean().optional(),
  /** Whether the sender has taken the last round. Sent only under `synchrony.timetable`. */
  hasFinished: z.boolean().optional(),
  /** Whether the sender wants to end the run early. */
  wantsEnd: z.boolean().optional(),
  /** Whether the sender's step is stalled. A member whose own script causes that would not notice. */
  isStalled: z.boolean().optional(),
  /** The last steps in which the sender did not train. */
  untrained: steps,
  /** The last steps in which the sender missed the receiver, and the number of all such steps. */
  yours: steps,
  missedYou: z.int().min(0),
  /** The sender's last rounds, each with a fingerprint of the model after it. */
  models: z
    .array(z.tuple([z.int().min(1), z.string()]))
    .max(comparedRounds)
    .optional(),
  /** The sender's name, for members that did not get it with the roster. */
  name: signedNameSchema.optional(),
  /** `medoid.partition` of the sender's script, if its operator has set `MEDOID_MEMBER`. */
  partition: z.int().min(1).optional(),
})

export type Note = z.infer<typeof noteSchema>

export const noteProtocol = {
  name: 'note',
  request: noteSchema,
  answer: noteSchema,
  maxBytes: maxNoteBytes,
} as const
