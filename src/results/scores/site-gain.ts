/** What one site has gained over training alone, on its own test cases. */
import * as z from 'zod'

/** A member may send any figures, and a plot subtracts them. */
const figure = z.number().min(-1e100).max(1e100)

const modelGainSchema = z.object({
  /** The metric of the model, and of its rival. */
  values: z.tuple([figure, figure]).readonly(),
  /** By how much the model is better. It is positive for a lower loss too. */
  gain: figure,
  /** The confidence interval of `gain`, from the same cases; null if it is unknown. */
  interval: z.tuple([figure, figure]).readonly().nullable(),
  confidence: z.number().gt(0).lt(1),
  standardError: z.number().min(0).nullable(),
})
export type ModelGain = z.infer<typeof modelGainSchema>

export const maxMetricNameLength = 64

export const siteGainSchema = z.object({
  metric: z.string().max(maxMetricNameLength),
  /** The number of test cases; 0 if a script has not counted them. */
  cases: z.int().min(0),
  /** The model that the site has trained alone, or a constant answer if that is better. */
  rival: z.enum(['alone', 'mostFrequent']),
  /** Null if the model or its rival has no finite value. */
  global: modelGainSchema.nullable(),
  /** Null unless fine-tuning has made the personalised model from the global one. */
  personalised: modelGainSchema.nullable(),
})
export type SiteGain = z.infer<typeof siteGainSchema>

export interface NamedGain extends SiteGain {
  readonly name: string
}

export const gainModels = ['global', 'personalised'] as const
