/**
 * The messages between medoid and a user's training script. Each message is a line of JSON. src/model/trainer/README.md
 * describes them.
 */

import * as z from 'zod'
import { featureStatisticsSchema } from './feature-statistics.ts'
import { casesSchema } from './script-cases.ts'
import { labelledSchema } from './script-labels.ts'
import { statedFactsSchema } from './stated-facts.ts'

/** The version of this protocol. A script with another version is refused. */
export const trainerVersion = 1

/** The most parameters that a script's model may have. Such a model takes 2 GB, the limit for one read or write. */
export const maxTrainerParameters = 500_000_000

/** The most tensors that a script's model may have. */
export const maxTensors = 50_000
const tooManyTensors = `the model has more than ${maxTensors} tensors. Freeze some, or merge small ones`

/** The most characters in one message of a script. This is enough for `maxCaseNumbers`, and for `maxTensors`. */
export const maxMessageLength = 40 * 1024 * 1024

const tensor = z.object({
  name: z.string().min(1).max(256),
  shape: z.array(z.int().min(0).max(maxTrainerParameters)).max(16),
  /** Whether no gradient moves this tensor, as with a running variance. */
  buffer: z.boolean().optional(),
  /** Whether it must travel without quantisation, and get no server optimiser. */
  exact: z.boolean().optional(),
})

const report = {
  /** Number of samples that the script used. */
  samples: z.int().min(0).default(0),
  /** JSON has no NaN and no infinity, so null stands for them. */
  metrics: z.record(z.string().max(64), z.number().nullable()).default({}),
  /** The metrics that each describe one class or group. */
  perClass: z.array(z.string().max(64)).optional(),
  /** Whether the model's output contained NaN since the script's previous message. */
  nanOutput: z.boolean().default(false),
  /** The settings that the script has not read since its start, such as `seed` and `config.lr`. */
  unread: z.array(z.string().max(100)).max(128).optional(),
  /** Whether the script of a study runs code from outside the frozen copy. */
  unfrozen: z.boolean().optional(),
}

/** Why the script cannot replay its batches. */
const noReplay = z.string().max(1024).optional()

const scriptMessage = z.discriminatedUnion('kind', [
  /** The first message of a script. It lists the tensors of the model, in their order in the shared memory. */
  z.object({
    kind: z.literal('hello'),
    version: z.int(),
    tensors: z.array(tensor).min(1).max(maxTensors, tooManyTensors),
    /** The names of the tensors that are look-up tables. */
    tables: z.array(tensor.shape.name).max(maxTensors).optional(),
    /** Whether the script answers `evaluate` requests. */
    evaluates: z.boolean().default(false),
    /** Whether the script answers `validate` requests. */
    validates: z.boolean().default(false),
    /** Whether the script trains tensors that it keeps at this member. */
    trainsLocal: z.boolean().optional(),
    /** Whether the script understands `loadLocal` and `saveLocal`. */
    lendsLocal: z.boolean().optional(),
    /** Whether the script is written for plain FedAvg, as a Flower app is. */
    expectsFedAvg: z.boolean().optional(),
    /** Whether the script understands `abort`. */
    aborts: z.boolean().default(false),
    /** The SHA-256 digest of the weights that the script does not exchange. */
    frozen: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .optional(),
    /** Values that must be equal at all members. */
    facts: statedFactsSchema.optional(),
    /** Those of this member's training samples, if the script asks for common ones. */
    statistics: featureStatisticsSchema.optional(),
    /** Whether the script trains only as the field `privacy` of `train` says. */
    private: z.boolean().default(false),
    /** The number of a private script's training records. It stays on this machine. */
    records: z.int().min(1).optional(),
  }),
  /** The script has written the initial model to the shared memory. */
  z.object({ kind: z.literal('ready') }),
  /** The script has written the trained model to the shared memory. */
  z.object({
    kind: z.literal('trained'),
    ...report,
    device: z.string().max(256).optional(),
    /** The hardware or driver behind the device `webgpu`. */
    adapter: z.object({ name: z.string().max(256), isCpu: z.boolean() }).optional(),
    /** Whether the script has weights that are neither exchanged nor known to be equal at all members. */
    keepsWeights: z.boolean().optional(),
    /** False if the script was asked to measure, but may only have updated its statistics as usual. */
    measured: z.boolean().optional(),
    /** Which statistics the script has not measured, why, and the remedy. */
    notMeasured: z.string().max(1024).optional(),
    freshOptimiser: z.boolean().optional(),
    /** Whether the script has left its loop. It has not trained, and waits for the final model. */
    left: z.boolean().optional(),
    /** The objectives whose gradients follow the model in the shared memory's file, if medoid has asked for them. */
    gradients: z.array(z.string().max(64)).max(16).optional(),
    /** Whether the script has kept batches, and now answers `probe`. */
    replays: z.boolean().optional(),
    noReplay,
  }),
  /** The gradient of `objective` follows the model in the shared memory's file, unless `noReplay` is set. */
  z.object({
    kind: z.literal('probed'),
    objective: z.enum(['loss', 'margin']).default('loss'),
    loss: z.number().nullable().default(null),
    noReplay,
  }),
  /** The script asks for the end of the run. It may send this at any time, and gets no answer. */
  z.object({ kind: z.literal('stop') }),
  /** In place of `hello`: the script cannot go on without the common statistics. */
  z.object({
    kind: z.literal('wants-statistics'),
    statistics: featureStatisticsSchema,
    expectsFedAvg: z.boolean().optional(),
  }),
  /** The script is about to exit: after it has left its loop, or with an error that a wrapper's exit code may hide. */
  z.object({ kind: z.literal('exit'), left: z.boolean().optional(), error: z.string().max(4096).optional() }),
  z.object({
    kind: z.literal('evaluated'),
    ...report,
    labelled: labelledSchema.optional(),
    /** Each case's scores or loss. They must stay in this member's memory. */
    cases: casesSchema.optional(),
    /** The number of samples of each class. The minimum count needs this or `labelled`. */
    classSizes: z.array(z.int().min(0)).optional(),
    /** The same by class number, for a rehearsal's advice. A script with the balanced loss leaves it out. */
    labelCounts: z.array(z.int().min(0)).optional(),
  }),
])

export type ScriptMessage = z.infer<typeof scriptMessage>

export type Hello = Extract<ScriptMessage, { kind: 'hello' }>

/** The results that a script reports after training or an evaluation. */
export type TrainerReport = Pick<
  Extract<ScriptMessage, { kind: 'trained' }>,
  | 'samples'
  | 'metrics'
  | 'perClass'
  | 'nanOutput'
  | 'device'
  | 'adapter'
  | 'left'
  | 'gradients'
  | 'replays'
  | 'noReplay'
  | 'unread'
  | 'unfrozen'
  | 'keepsWeights'
  | 'freshOptimiser'
  | 'measured'
  | 'notMeasured'
> &
  Pick<Extract<ScriptMessage, { kind: 'evaluated' }>, 'labelled' | 'cases' | 'classSizes' | 'labelCounts'>

/** Why a script was started. Only in the phase `swarm` may it run to its end. */
export type ScriptPhase = 'swarm' | 'doctor' | 'check' | 'probe' | 'alone' | 'own'

/** What a script learns about its run, from its environment and with each request to train. */
export interface ScriptRunFacts {
  readonly phase: ScriptPhase
  /** The member's number, from 1. */
  readonly member: number
  readonly name: string
  /** The swarm's setting `n`. */
  readonly members: number
  /** The members' numbers in the order of their shares of the data, once the members are known. */
  readonly shares: string | undefined
  /** The number of rounds. */
  readonly steps: number
  /** After `up --rounds`: the last round of the run that this one continues. */
  readonly continuesAfter?: number | undefined
  /** The requests to train in a round. */
  readonly local: number
  /** The digests of the frozen weights of the stored runs that the script may belong to. */
  readonly frozen: readonly string[]
  /** The swarm's setting `config`. */
  readonly config?: Readonly<Record<string, unknown>> | undefined
  /** The settings that decide how updates are combined, by their paths. A Flower app compares its strategy with them. */
  readonly aggregation?: Readonly<Record<string, string | number>>
  /** The swarm's setting `seed`. It is public, so nothing private may depend on it. */
  readonly seed?: number | undefined
  /** Whether the swarm lists this member under `membership.evaluators`. */
  readonly evaluatesOnly?: boolean | undefined
  /** The absolute path of the state directory. */
  readonly state: string
  /** The absolute path of `--dataset`. */
  readonly dataset: string | undefined
}

/** How a private script must train until its next answer. src/model/trainer/README.md has the formula. */
export interface ScriptPrivacy {
  readonly sampling: number
  readonly noise: number
  readonly clip: number
  /** The noised number of records. */
  readonly records: number
  /** The number of gradients that have been paid for. */
  readonly steps: number
}

/** `ProbeOptions` describes the fields. */
export interface ProbeRequest {
  readonly objective: 'loss' | 'margin'
  readonly mode: 'eval' | 'train'
  readonly draw: number
  readonly samples: number
}

/** Outside the swarm's run: safetensors files through which medoid reads and replaces a script's local tensors. */
export interface LocalFiles {
  /** Load this file before answering. */
  readonly loadLocal?: string
  /** Write this file after training. */
  readonly saveLocal?: string
}

/** A message from medoid to the script. */
export type TrainerRequest =
  /** Map the file `memory` into your memory, write the first model to it, and answer `ready`. */
  | {
      readonly kind: 'welcome'
      readonly version: number
      readonly memory: string
      readonly bytes: number
      /** Confirms the exact tensors of `hello`, which 0.6.0 and earlier ignore. */
      readonly exact?: true
    }
  /** Train the model in the shared memory, and write the result back there. */
  | ({
      readonly kind: 'train'
      readonly step: number
      readonly round: number
      readonly privacy?: ScriptPrivacy
      /** Outside the swarm's run: no training follows, and no `end`. */
      readonly last?: boolean | undefined
      /** Asks for the raw gradients of the first batches, because this member stages an attack. */
      readonly probe?: true
      /** Keep the weights, and measure the running statistics afresh. */
      readonly measure?: true
      /** Asks the script to keep batches for `probe`. */
      readonly keepBatches?: true
    } & LocalFiles &
      Partial<Pick<ScriptRunFacts, 'steps' | 'continuesAfter' | 'member' | 'name' | 'seed'>>)
  /** Evaluate the model in the shared memory. With `cases`, the answer may have that field. */
  | ({ readonly kind: 'evaluate'; readonly cases?: true } & LocalFiles)
  /** The same, on training records that the script has held out. */
  | ({ readonly kind: 'validate'; readonly cases?: true } & LocalFiles)
  /** Differentiate an objective at the model in the shared memory, on the kept batches. */
  | ({ readonly kind: 'probe' } & ProbeRequest)
  /** The run has ended. The shared memory contains the final model. */
  | { readonly kind: 'end' }
  /** This member was refused, or its run has failed. There is no final model. */
  | { readonly kind: 'abort'; readonly reason: string }

/** Parses a line from the script. Returns the message. For an invalid line, returns the reason as text instead. */
export function parseScriptMessage(line: string): ScriptMessage | string {
  let value: unknown
  try {
    value = JSON.parse(line)
  } catch {
    // The quote goes into the log, so it ends before anything that may describe single cases.
    return `not a line of JSON: ${line.slice(0, 80).split(/["'](?:labelled|cases|labels|scores|losses)["']/, 1)[0]}`
  }
  const { data, error } = scriptMessage.safeParse(value)
  if (data !== undefined) return data
  const [issue] = error.issues
  return `${issue?.path.join('.') || 'message'}: ${issue?.message}`
}

/**
 * Returns a function that receives text in pieces, and calls `take` for each complete line. To limit memory
 * use, lines longer than `maxLength` are passed to `take` in parts.
 */
export function splitLines(maxLength: number, take: (line: string) => void): (text: string) => void {
  let rest = ''
  return (text) => {
    // Only the new text is searched, because a long line comes in hundreds of pieces.
    const lines = text.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop() ?? ''
    for (const line of lines) take(line)
    if (rest.length <= maxLength) return
    take(rest)
    rest = ''
  }
}
