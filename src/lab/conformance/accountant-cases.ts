/** Compares the privacy accountant with the epsilons of published accountants. */
import * as z from 'zod'
import { accountFor } from '../../privacy/accountant.ts'
import { parseCaseFile } from './read-cases.ts'

const partSchema = z.object({
  samplingRate: z.number().gt(0).max(1),
  noiseMultiplier: z.number().positive(),
  steps: z.int().min(1),
})
const answer = { delta: z.number().gt(0).lt(1), rdp: z.number().min(0) }
const fileSchema = z.object({
  cases: z.array(partSchema.extend(answer)).min(1).max(10_000),
  compositions: z
    .array(z.object({ parts: z.array(partSchema).min(1).max(100), ...answer }))
    .max(1000)
    .default([]),
})

const relativeTolerance = 1e-6

/** Whether the contents of a case file are meant for the accountant. Cases of rules and attacks form an array. */
export const holdsAccountantCases = (contents: unknown): boolean =>
  typeof contents === 'object' && contents !== null && 'cases' in contents

/** @throws CONFORMANCE_UNREADABLE */
export function* runAccountantCases(file: string, contents: unknown) {
  const { cases, compositions } = parseCaseFile(file, fileSchema, contents)
  const all = [
    ...cases.map((one, i) => ({ id: `cases.${i}`, parts: [one], delta: one.delta, rdp: one.rdp })),
    ...compositions.map((one, i) => ({ id: `compositions.${i}`, ...one })),
  ]
  for (const { id, parts, delta, rdp } of all) {
    const releases = parts.map((part) => ({
      sampling: part.samplingRate,
      noise: part.noiseMultiplier,
      steps: part.steps,
    }))
    const { epsilon } = accountFor(releases, delta)
    const result = { id, file, conformance: 'canonical' } as const
    yield Math.abs(epsilon - rdp) <= relativeTolerance * rdp
      ? ({ ...result, outcome: 'passed' } as const)
      : ({ ...result, outcome: 'failed', ours: [epsilon], expected: [rdp] } as const)
  }
}
