/** The reasons for which `medoid verify` refuses a record or a model. */
import { createErrorFactory, printable, type Sentences } from '../../util/coded-error.ts'

export type RecordProblem =
  | { readonly code: 'RECORD_UNREADABLE'; readonly file: string; readonly reason: string }
  | { readonly code: 'RECORD_CHANGED'; readonly file: string; readonly reason: string }
  | { readonly code: 'RECORD_OTHER_RUN'; readonly option: string; readonly found: string }
  | { readonly code: 'RECORD_OTHER_MODEL'; readonly file: string }
  | { readonly code: 'RECORD_TOO_FEW'; readonly vouching: number; readonly f: number }
  | { readonly code: 'RECORD_OTHER_SIGNERS'; readonly missing: readonly string[] }
  | { readonly code: 'RECORD_NOT_ACCEPTED'; readonly reservations: readonly string[] }

export const recordSentences: Sentences<RecordProblem> = {
  /** A file is missing, or is neither a record nor a model. */
  RECORD_UNREADABLE: ({ file, reason }) =>
    `Cannot read ${file}: ${printable(reason, 200)}. Pass record.json, and then model.safetensors or model.onnx, of a member's state directory.`,
  /**
   * A signature in the record is invalid.
   *
   * A statement does not match its signature, or the founder has not signed the swarm.
   */
  RECORD_CHANGED: ({ file, reason }) =>
    `${file} has changed since a member saved it: ${reason}. Ask a member for its record.json.`,
  /** The record does not match `--swarm-id` or `--roster`. */
  RECORD_OTHER_RUN: ({ option, found }) =>
    `The record has ${found}, which is not the value of ${option}. Ask a member for the record of your run.`,
  /** No member has signed this model. */
  RECORD_OTHER_MODEL: ({ file }) =>
    `No member has signed the model in ${file}. It was changed, or it is a personalised model, an earlier round, a file that a script saved, or of another run. Ask a member for model.safetensors of its state directory.`,
  /** A key of `--signer` has not signed this model. */
  RECORD_OTHER_SIGNERS: ({ missing }) =>
    `No signature of ${missing.join(', ')} vouches for the model. Ask each of these members for its record.json and its model.`,
  /** The verdict is not "Accepted". */
  RECORD_NOT_ACCEPTED: ({ reservations }) =>
    `The model is not accepted, because the verdict says: ${reservations.join(', ')}. Follow its advice, or ask a member for another model.`,
  /** At most f members have signed this model, and all may lie. */
  RECORD_TOO_FEW: ({ vouching, f }) =>
    `Too few members vouch for the model: ${vouching}, of whom ${f} may lie. Pass agreed.onnx if there is one, or else model.safetensors, because members' ONNX files can differ. Or ask another member for its record.json and its model.`,
}

export const recordError = createErrorFactory(recordSentences)
