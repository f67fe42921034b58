/** The errors of baselines and personalised models. */

import { createErrorFactory, type Sentences } from '../../util/coded-error.ts'

export type VerdictProblem =
  | { readonly code: 'COMMAND_NO_OWN_MODEL' }
  | { readonly code: 'COMMAND_OWN_MODEL_FAILED'; readonly reason: string }
  | { readonly code: 'COMMAND_NO_LOCAL_TENSORS' }
  | { readonly code: 'COMMAND_NO_VALIDATION' }
  | {
      readonly code: 'COMMAND_IDLE_OPTION'
      readonly option: string
      readonly reason: string
      readonly remedy: string
    }
  | { readonly code: 'COMMAND_NO_RUNS'; readonly data: string }

export const verdictSentences: Sentences<VerdictProblem> = {
  /** The script's `validate` never returned a finite `loss`, nor another metric that medoid knows or that `--metric` names. */
  COMMAND_NO_OWN_MODEL: () =>
    'The function validate of the script returned no finite loss, so no personalised model can be chosen. Return one, or name another of its metrics, as in --metric max:reward.',
  /** Warning: the script failed while it made the personalised model, as in `validate`. The verdict stays. */
  COMMAND_OWN_MODEL_FAILED: ({ reason }) =>
    `There is no personalised model. Correct this failure, and repeat the command. ${reason}`,
  /** The script has local tensors, but the state directory lacks their values from the swarm's run. */
  COMMAND_NO_LOCAL_TENSORS: () =>
    'The state directory has no local.safetensors of this run, so the global model is incomplete, and cannot be personalised. Restore that file from a backup, and repeat the command.',
  /** Warning: `--personalise` needs a script that passes `validate`. A finished `up` trains no round again. */
  COMMAND_NO_VALIDATION: () =>
    '--personalise has no effect, because the script passes no validate to medoid.join. Add that function, which measures the model on held-out training samples, and repeat the command.',
  /** Warning: `--baseline`, `--personalise` or `--metric` can have no effect at this member. */
  COMMAND_IDLE_OPTION: ({ option, reason, remedy }) =>
    `${option} has no effect, because ${reason}. ${remedy}.`,
  /** No daemon has run in this state directory. */
  COMMAND_NO_RUNS: ({ data }) =>
    `No daemon has run in ${data}. Start one with medoid up, or name another state directory with --data. A study keeps one for each run in runs/NNN/state, and rehearsals record in .medoid/rehearsal.`,
}

export const verdictError = createErrorFactory(verdictSentences)
