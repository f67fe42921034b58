/** The step of src/protocols/local-steps/optimiser/optimiser-passes.ts, which has the formulas and the same bits. */

/**
 * Overwrites `start` with the rule's result, and `model` with the new model. `nextLead` may be `lead`.
 * `bytes` is a multiple of 16.
 */
export function nesterovStep(
  start: usize,
  model: usize,
  lead: usize,
  nextLead: usize,
  bytes: usize,
  kept: f32,
  beta: f32,
): void {
  const keptLanes = f32x4.splat(kept)
  const betaLanes = f32x4.splat(beta)
  for (let at: usize = 0; at < bytes; at += 16) {
    const w = v128.load(start + at)
    const plain = v128.load(model + at)
    const g = f32x4.sub(w, plain)
    const previous = f32x4.sub(w, v128.load(lead + at))
    const stepped = f32x4.add(plain, f32x4.mul(keptLanes, g))
    const next = f32x4.add(stepped, f32x4.mul(betaLanes, f32x4.sub(stepped, previous)))
    v128.store(start + at, g)
    v128.store(model + at, next)
    v128.store(nextLead + at, f32x4.sub(next, stepped))
  }
}
