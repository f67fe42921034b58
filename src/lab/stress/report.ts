/** The results of a stress test. The file is rewritten after each run, and a resumed test goes on from it. */
import { join } from 'node:path'
import * as z from 'zod'
import { parseJson, readIfExists } from '../../daemon/state/stored-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { methods } from './cases.ts'

export const reportName = 'medoid-stress.json'

const siteSchema = z.object({
  /** Counted from 1, in the order of `--dataset`. */
  site: z.int(),
  trainingSamples: z.number().nullable(),
  testSamples: z.number(),
  /** The finite metrics of the final model on the site's test data, with loss and accuracy. */
  metrics: z.record(z.string(), z.number()),
})

const runSchema = z.object({
  method: z.enum(methods),
  behaviour: z.string(),
  /** See `AttackInputs.stamp`. */
  attackInputs: z.string().optional(),
  /** Absent in the runs of medoid 0.5.0, which are all of `local-steps`. */
  protocol: z.string().optional(),
  rule: z.string(),
  f: z.int(),
  /** The folder with the run's log and models, beside the report. */
  folder: z.string(),
  seconds: z.number(),
  outcome: z.enum(['finished', 'diverged', 'failed']),
  /** Why the run failed, or why its figures need care. */
  notes: z.array(z.string()),
  /** For an attack with gradients: the objective whose gradient the attack has followed in most rounds. */
  gradient: z.enum(['loss', 'margin', 'none']).optional(),
  /** True if the attacker's updates often came too late for their round. */
  isLate: z.boolean().optional(),
  /** As in the report of a rehearsal. */
  suggestsBalancedLoss: z.boolean().optional(),
  /** The sites that were honest in this run. */
  sites: z.array(siteSchema),
})

const reportSchema = z.object({
  inputs: z.record(z.string(), z.string()),
  /** The site that attacks. The first run chooses it, unless the user has. */
  attacker: z.int().optional(),
  runs: z.array(runSchema),
})

export type StressSite = z.infer<typeof siteSchema>
export type StressRun = z.infer<typeof runSchema>
export type StressReport = z.infer<typeof reportSchema>

/** Returns undefined if the directory has no report. @throws COMMAND_BAD_OPTION if it is damaged */
export async function readStressReport(out: string): Promise<StressReport | undefined> {
  const text = await readIfExists(join(out, reportName))
  if (text === undefined) return undefined
  const { data } = reportSchema.safeParse(parseJson(text))
  if (data !== undefined) return data
  const allowed = `another directory, because its ${reportName} is damaged`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--out', value: out, allowed })
}
