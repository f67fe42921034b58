/** Reads the signed record of a finished run, and keeps only the valid statements of its members. */
import { join } from 'node:path'
import type { PeerId } from '../../messaging/mesh.ts'
import { openEnvelope, signerOf } from '../../results/record/envelope.ts'
import {
  findVouchers,
  parseStatement,
  recordName,
  recordSchema,
  runIdOf,
  type Statement,
} from '../../results/record/statement.ts'
import { agreed } from '../../results/record/witnesses.ts'
import { recordF } from '../../settings/swarm-file/resize-swarm.ts'
import { readRoster } from '../state/run-state.ts'
import { readMembership, type StoredMembership } from '../state/state-directory.ts'
import { parseJson, readIfExists } from '../state/stored-file.ts'

export type StoredRecord = Awaited<ReturnType<typeof openRecord>>

/** Returns undefined if `folder` has no run. Without a record, the result has no statements. */
export async function readStoredRecord(folder: string): Promise<StoredRecord | undefined> {
  const membership = await readMembership(folder)
  if (membership === undefined) return undefined
  return openRecord(folder, membership, parseJson((await readIfExists(join(folder, recordName))) ?? ''))
}

/** @param folder the directory with the changes of the roster that `membership` lacks */
export async function openRecord(folder: string, membership: StoredMembership, content: unknown) {
  const id = runIdOf({ swarm: membership.document, roster: membership.signed })
  const { swarm, history } = await readRoster(folder, membership)
  const { members } = history.current
  const statements = new Map<PeerId, Statement>()
  for (const envelope of recordSchema.safeParse(content).data?.envelopes ?? []) {
    const signer = signerOf(envelope)
    const statement = parseStatement(openEnvelope(envelope) ?? '', id)
    if (statement && members.some(({ peer }) => peer === signer)) statements.set(signer, statement)
  }
  const f = recordF(swarm, history.current)
  const steps = Array.from(statements.values(), ({ predicate }) => predicate.step)
  const step = agreed(steps, f) ?? history.current.end ?? swarm.settings.training.steps
  return { id, membership, swarm, history, statements, f, step }
}

/**
 * Whether more than f members have saved these weights, or have found them near their own. `medoid verify` has the same
 * rule. With f = 0, an evaluator alone could otherwise pass off any file as the result.
 */
export function isFinalModel({ statements, history, swarm, f }: StoredRecord, weights: string): boolean {
  const vouchers = findVouchers(weights, statements, history.current.members)
  return vouchers.length > f && !vouchers.every((peer) => swarm.plan.evaluators?.has(peer))
}
