/** Facts that a script states, and that must be equal at all members. The clients compute their form. */
import * as z from 'zod'

/** States when a script freezes the statistics of BatchNorm. A script without this fact never does. */
export const freezeFact = 'medoid.freeze_batch_norm'

/** A shorter sketch has single values. A full one has sums, which may cancel. */
const fullSketch = 16

const digest = z.string().regex(/^[0-9a-f]{64}$/)
const fact = z.object({
  /** The SHA-256 of all that must be exactly equal. */
  digest,
  /** Facts in other terms, such as translated labels, may mean the same. So they are never refused. */
  terms: digest.optional(),
  /** Numbers that must be equal up to rounding. */
  sketch: z.array(z.number().min(-1e100).max(1e100)).max(fullSketch).default([]),
})
type Fact = z.infer<typeof fact>

const byName = <Schema extends z.ZodType>(schema: Schema) =>
  z
    .record(z.string().min(1).max(64), schema)
    .refine((all) => Object.keys(all).length <= 32, 'more than 32 facts')

/** What leaves a site. */
export const sharedFactsSchema = byName(fact)
export const statedFactsSchema = byName(
  fact.extend({
    /** The beginning of the value, for this member's own messages. */
    preview: z.string().max(256).optional(),
    /** A founder does not sign such a fact. So a difference only gets a warning, and a member may lack the fact. */
    advisory: z.boolean().optional(),
  }),
)
export type StatedFacts = z.infer<typeof statedFactsSchema>

/** Rounding to float16 changes a value by at most half of this share. */
const relativeTolerance = 1e-3
/** What float32 leaves of a 0. */
const absoluteTolerance = 1e-7

function isSame(one: Fact, other: Fact | undefined): boolean {
  if (one.digest !== other?.digest || one.sketch.length !== other.sketch.length) return false
  const gaps = one.sketch.map((value, i) => Math.abs(value - (other.sketch[i] ?? 0)))
  const length = Math.hypot(...one.sketch)
  const isRounding = (gap: number, size: number) => gap <= relativeTolerance * size + absoluteTolerance
  // A value near 0 may carry the rounding error of larger ones.
  return gaps.length < fullSketch
    ? gaps.every((gap, i) => isRounding(gap, Math.abs(one.sketch[i] ?? 0) + length / 100))
    : isRounding(Math.hypot(...gaps), length)
}

/** Returns the names of the `wanted` facts that `own` lacks, or has with another value. */
export function differingFacts(own: StatedFacts, wanted: StatedFacts): string[] {
  return Object.entries(wanted).flatMap(([name, one]) => (isSame(one, own[name]) ? [] : name))
}

/** Unlike other facts, this one also differs if only one side states it. */
export function freezesDifferently(own: StatedFacts, signed: StatedFacts): boolean {
  return own[freezeFact]?.digest !== signed[freezeFact]?.digest
}
