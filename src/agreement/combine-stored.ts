/** Applies a rule to vectors in files. Only one block of each vector is in memory at a time. */
import { notFiniteError } from '../gar/inputs.ts'
import type { Kernels } from '../gar/kernels/kernels.ts'
import type { Plan } from '../gar/plan.ts'
import {
  combineStoredInto,
  originsOf,
  reduceStored,
  type StoredInputs,
} from '../gar/threads/stored-passes.ts'
import { runStreamed, sourceOf, streamedDistancesTo, type VectorSource } from '../gar/threads/stream.ts'
import { type BlockPass, withPauses } from '../util/block-pass.ts'
import { loadVector, type Vector } from '../util/stored-data.ts'
import { allFinite } from '../util/typed-array.ts'
import { distancesAmongEqual, passOverOne, shareOnePlace } from './equal-inputs.ts'
import type { AgreementRule, StoredExtra } from './rule.ts'

export interface StoredOptions extends StoredExtra {
  readonly kernels?: Kernels['name'] | undefined
  /**
   * Lets the caller observe the rule, for example to see which vectors it selects. The function gets the rule's `Plan`,
   * and returns the plan to run.
   */
  readonly watch?: (plan: Plan) => Plan
}

/**
 * Aggregates n vectors of length d, which may be stored in files. The result is bit-identical to that of
 * `rule.aggregate`.
 */
export async function combineStored(
  rule: AgreementRule,
  vectors: readonly Vector[],
  f: number,
  { kernels, watch = (plan) => plan, scratch, into: given, onDistances, ...extra }: StoredOptions = {},
): Promise<Float32Array> {
  const source = sourceOf(vectors)
  const into = given ?? new Float32Array(source.d)
  const measured = async () => {
    onDistances?.(await streamedDistancesTo(into, vectors))
    return into
  }
  if (rule.prepareStored === undefined) {
    if (rule.isCoordinateWise) await concatenate(into, source.blocks(), (rows) => rule.aggregate(rows, f))
    // A user's own rule is a function of whole vectors.
    else into.set(rule.aggregate(vectors.map(loadVector), f, extra))
    return measured()
  }
  const { plan, start } = rule.prepareStored(vectors, f, extra)
  const origins = originsOf(vectors)
  if (origins === undefined) {
    await concatenate(into, runStreamed(watch(plan), source, { start, kernels }), (block) => block)
    return measured()
  }

  let inputs: StoredInputs = { origins, d: source.d, start, kernels }
  const run = async <Input>(pass: BlockPass<Input, Float64Array | undefined>, input: Input) => {
    const sums = await (scratch?.run(pass, input) ?? withPauses(pass.run(input)))
    if (sums !== undefined) return sums
    throw await findNotFinite(source)
  }

  const areEqual = shareOnePlace(origins)
  const passes = watch(plan)
  let next = passes.next()
  while (next.done !== true) {
    const known = areEqual ? distancesAmongEqual(next.value) : undefined
    next = passes.next(known ?? (await run(reduceStored, { ...inputs, pass: next.value })))
    if (known === undefined) inputs = { ...inputs, areChecked: true }
  }

  const single = areEqual ? passOverOne(next.value) : undefined
  const last = single
    ? { pass: single, origins: origins.slice(0, 1), keepsInputs: true }
    : { pass: next.value }
  const distances = await run(combineStoredInto, { ...inputs, ...last, into })
  onDistances?.(single ? new Float64Array(origins.length) : distances)
  return into
}

/** Returns the error that names the first value that is not finite. */
async function findNotFinite(source: VectorSource): Promise<Error> {
  let from = 0
  for await (const rows of source.blocks()) {
    if (!rows.every(allFinite)) return notFiniteError(rows, from)
    from += rows[0]?.length ?? 0
  }
  return notFiniteError([])
}

async function concatenate<T>(
  into: Float32Array,
  parts: AsyncIterable<T>,
  blockOf: (part: T) => Float32Array,
) {
  let from = 0
  for await (const part of parts) {
    const block = blockOf(part)
    into.set(block, from)
    from += block.length
  }
}
