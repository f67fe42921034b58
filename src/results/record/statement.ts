/**
 * What a member signs at the end of a run, as an in-toto statement, and the record that holds the statements of all
 * members. src/results/record/README.md explains each field. Readers ignore unknown fields, so a later release may add some.
 */

import * as z from 'zod'
import type { Member, PeerId } from '../../messaging/mesh.ts'
import { maxMembers, maxRosterChanges } from '../../peer/limits/membership.ts'
import { nameSchema } from '../../peer/membership/names.ts'
import { rosterDigest, rosterSchema } from '../../peer/membership/roster.ts'
import { equivocationSchema, provenChangesSchema } from '../../peer/membership/roster-change.ts'
import {
  digestSchema,
  documentSchema,
  peerIdSchema,
  swarmIdOf,
} from '../../peer/membership/swarm-document.ts'
import { toHex } from '../../util/digest.ts'
import { runAttendanceSchema } from './attendance.ts'
import { storedEnvelopeSchema } from './envelope.ts'
import { maxEarlierMembers, runLinkSchema, runSummarySchema, spendingSchema } from './lineage.ts'
import { roundsSchema } from './rounds.ts'

export const recordName = 'record.json'
export const maxSignedScripts = 16
const count = z.int().min(0)

export const observationSchema = z.object({
  peer: peerIdSchema,
  name: nameSchema.optional(),
  size: z.number().min(0).optional(),
  rounds: roundsSchema,
  trained: count,
  ignored: count,
  /** How long the signer has waited for this member. */
  waitedMs: count.optional(),
  meanWeight: z.number().optional(),
  faults: z.record(z.string().regex(/^[A-Z_]{1,40}$/), count),
  equivocation: equivocationSchema.optional(),
})
export type Observation = z.infer<typeof observationSchema>

export const statementTypes = {
  _type: 'https://in-toto.io/Statement/v1',
  predicateType: 'urn:medoid:training-record:1',
} as const

/** Numbers of a study's earlier runs: those that a site has finished, and those that it did not get into. */
export const pastRunsSchema = z.object({ finished: roundsSchema, keptOut: roundsSchema })

const subjectOf = <Digests extends z.ZodRawShape>(digests: Digests) =>
  z.object({ name: z.string(), digest: z.object({ sha256: digestSchema.optional(), ...digests }) })

const statementSchema = z.object({
  _type: z.literal(statementTypes._type),
  predicateType: z.literal(statementTypes.predicateType),
  subject: z.tuple(
    [
      subjectOf({
        weightsSha256: digestSchema,
        /** Only in stored statements. Those of 0.3.0 have it in place of `meaning`. */
        meaningSha256: digestSchema.optional(),
        statisticsSha256: digestSchema.optional(),
      }),
    ],
    subjectOf({ graphSha256: digestSchema.optional(), sharedGraphSha256: digestSchema.optional() }),
  ),
  predicate: z.object({
    medoid: z.string().regex(/^[\w.+-]{1,64}$/),
    signedAt: z.iso.datetime({ precision: 3 }),
    swarm: documentSchema,
    roster: rosterSchema,
    changes: provenChangesSchema,
    step: count,
    meaning: digestSchema.optional(),
    /** The rounds that the signer has observed. */
    watched: roundsSchema.optional(),
    /** The rounds that the signer's model lacks, because a restart has lost or skipped them. */
    lacking: roundsSchema.optional(),
    /** Who was absent, if the run may start without some members. */
    attendance: runAttendanceSchema.optional(),
    /** The run whose final model the signer has found to be this run's first. */
    source: runLinkSchema,
    pastRuns: pastRunsSchema.optional(),
    earlier: z.array(runSummarySchema).max(maxEarlierMembers).optional(),
    /** The members whose statistics of batch normalisation the signer has received. */
    statisticsFrom: z.array(peerIdSchema).max(maxMembers).optional(),
    /** The digests of those that are like the agreed statistics. */
    typicalStatistics: z.array(digestSchema).max(maxMembers).optional(),
    firstWeights: digestSchema.optional(),
    /** After `--rounds`: the SHA-256 of the earlier run's record. `verify` prints it in its first line for that record. */
    previousRecord: digestSchema.optional(),
    scripts: z.array(digestSchema).max(maxSignedScripts),
    /** Whether the signer's script seemed to train without the swarm's model. */
    hasDiscarded: z.boolean().optional(),
    /** Whether the signer's script returned the parameters unchanged in any round. */
    hasUnchangedRounds: z.boolean().optional(),
    /** Of this run alone. `earlier` has the other runs behind the model. */
    privacy: spendingSchema.optional(),
    members: z.array(observationSchema).max(maxMembers + maxRosterChanges),
    near: z
      .array(z.object({ weights: digestSchema, distance: z.number().min(0) }))
      .max(maxMembers)
      .optional(),
  }),
})
export type Statement = z.infer<typeof statementSchema>

/** A run: its swarm's id, and the digest of the roster that the founder signed. */
export interface RunId {
  readonly swarm: string
  readonly roster: string
}

export const recordSchema = z.object({
  swarm: digestSchema,
  roster: digestSchema,
  envelopes: z.array(storedEnvelopeSchema).max(maxMembers + maxRosterChanges),
})

export function runIdOf({ swarm, roster }: Pick<Statement['predicate'], 'swarm' | 'roster'>): RunId {
  return { swarm: swarmIdOf(swarm), roster: toHex(rosterDigest(roster.roster)) }
}

/** Orders the statements by how many others have their settings. A founder that signs its model late signs several. */
export function commonestSettingsFirst(statements: readonly Statement[]): Statement[] {
  const groups = Map.groupBy(statements, ({ predicate }) => predicate.swarm.description)
  return [...groups.values()].sort((a, b) => b.length - a.length).flat()
}

/** Returns undefined if the payload is malformed, or is about another run. */
export function parseStatement(payload: string, run: RunId): Statement | undefined {
  try {
    const statement = statementSchema.parse(JSON.parse(payload))
    const { swarm, roster } = runIdOf(statement.predicate)
    return swarm === run.swarm && roster === run.roster ? statement : undefined
  } catch {
    return undefined
  }
}

export const weightsOf = ({ subject }: Statement): string => subject[0].digest.weightsSha256
export const statisticsOf = ({ subject }: Statement) => subject[0].digest.statisticsSha256
export const meaningOf = ({ subject, predicate }: Statement) =>
  predicate.meaning ?? subject[0].digest.meaningSha256

/** Whether the statement is in the form of 0.3.0. */
export const isFirstForm = ({ predicate }: Statement): boolean => predicate.meaning === undefined

/**
 * The largest relative distance at which a model counts as near. In a model of tables, a chosen change of 2.4 % hid one
 * ill patient in eight, while an attack left the honest models 0.07 % apart.
 */
export const maxNearDistance = 0.01
/** The limit of 0.3.0. Its records still pass, with a reservation. */
const firstNearDistance = 0.1

/** Returns undefined unless the signer has saved these weights, or has found them near its own. */
export function distanceTo(weights: string, statement: Statement): number | undefined {
  if (weightsOf(statement) === weights) return 0
  const maxDistance = isFirstForm(statement) ? firstNearDistance : maxNearDistance
  return statement.predicate.near?.find((one) => one.weights === weights && one.distance <= maxDistance)
    ?.distance
}

/** Returns the members that have saved these weights, or have found them near their own. */
export function findVouchers(
  weights: string,
  statements: ReadonlyMap<PeerId, Statement>,
  members: readonly Member[],
): PeerId[] {
  const vouches = (one: Statement | undefined) => one && distanceTo(weights, one) !== undefined
  return members.map(({ peer }) => peer).filter((peer) => vouches(statements.get(peer)))
}
