/** The errors of commands and their options. */
import { createErrorFactory, printable, type Sentences } from './coded-error.ts'

export type CommandProblem =
  | {
      readonly code: 'COMMAND_BAD_OPTION'
      readonly option: string
      /** Absent if the option was not given. */
      readonly value?: string | undefined
      readonly allowed: string
      /** Further sentences that explain the problem. */
      readonly explanation?: string
    }
  | { readonly code: 'COMMAND_SEVERAL_PEERS'; readonly directories: readonly string[] }
  | { readonly code: 'COMMAND_CONFLICT'; readonly options: string; readonly remedy?: string }
  | { readonly code: 'COMMAND_UNKNOWN_OPTION'; readonly option: string }
  | {
      readonly code: 'COMMAND_OPTIONS_NOT_RECALLED'
      readonly options: readonly string[]
      readonly data: string
    }
  | { readonly code: 'COMMAND_REPEATED_OPTION'; readonly ignored: string; readonly used: string }
  | {
      readonly code: 'COMMAND_RUNS_FAILED'
      readonly failed: number
      readonly runs: number
      /** For each failed run, the command that repeats this run. */
      readonly again: readonly string[]
    }
  | { readonly code: 'COMMAND_INPUT_TOO_LARGE'; readonly file: string; readonly maxBytes: number }
  | { readonly code: 'COMMAND_INPUT_NOT_JSON'; readonly file: string; readonly reason: string }
  | { readonly code: 'COMMAND_INPUT_NOT_VECTORS'; readonly file: string; readonly what: string }
  | {
      readonly code: 'COMMAND_INPUT_NOT_FLOAT'
      readonly file: string
      readonly position: number
      readonly coordinate: number
      /** The invalid value as JSON. */
      readonly value: string
    }
  | { readonly code: 'COMMAND_INPUT_BAD_IDS'; readonly file: string; readonly vectors: number }
  | { readonly code: 'COMMAND_INPUT_NOT_ONE'; readonly file: string; readonly vectors: number }
  | {
      readonly code: 'COMMAND_DATASET_COUNT'
      readonly given: number
      readonly members: number
      readonly servers: number
    }
  | {
      readonly code: 'COMMAND_TOO_FEW_MEMBERS'
      readonly rule: string
      readonly n: number
      readonly f: number
      readonly needed: number
      /** Whether n members are enough for the median. */
      readonly fitsMedian: boolean
    }
  | { readonly code: 'COMMAND_INPUTS_CHANGED'; readonly changed: string; readonly out: string }
  | { readonly code: 'COMMAND_STRESS_FAILED'; readonly reason: string; readonly log: string }
  | {
      readonly code: 'COMMAND_STUDY_INCOMPLETE'
      readonly finished: number
      readonly runs: number
      readonly isPaused: boolean
      readonly out: string
    }
  | { readonly code: 'COMMAND_NO_SCORES'; readonly data: string }
  | { readonly code: 'COMMAND_OUT_IN_USE'; readonly out: string }
  | { readonly code: 'COMMAND_NOT_WRITTEN'; readonly file: string; readonly reason: string }
  | { readonly code: 'COMMAND_PEER_FAILED'; readonly peer: string; readonly reason: string }

export const commandSentences: Sentences<CommandProblem> = {
  /** An option is missing or has an invalid value. */
  COMMAND_BAD_OPTION: ({ option, value, allowed, explanation }) => {
    const given = value === undefined ? 'required,' : `"${printable(value)}"`
    return `${option} is ${given} and must be ${allowed}.${explanation === undefined ? '' : ` ${explanation}`}`
  },
  /** Several daemons run here, and the command needs one. */
  COMMAND_SEVERAL_PEERS: ({ directories }) =>
    `Daemons run in ${directories.join(', ')}. Choose one of these directories with --data.`,
  /** Two options exclude each other. */
  COMMAND_CONFLICT: ({ options, remedy = 'Leave out one of them.' }) =>
    `${options} exclude each other. ${remedy}`,
  /** A program passes `runDaemon` an unknown option. */
  COMMAND_UNKNOWN_OPTION: ({ option }) =>
    `runDaemon has no option "${printable(option)}". Correct its name, or leave it out.`,
  /** `runDaemon` does not repeat the options that `medoid up` has remembered. */
  COMMAND_OPTIONS_NOT_RECALLED: ({ options, data }) =>
    `medoid up has run in ${data} with options that runDaemon does not recall: ${options.join(', ')}. Pass them again. The file options.json there has their values.`,
  /** Warning: Only the last value of a repeated option counts. */
  COMMAND_REPEATED_OPTION: ({ ignored, used }) =>
    `"${printable(ignored)}" is ignored, because "${printable(used)}" follows it. Leave out one of them.`,
  /** Some runs of a scenario failed. */
  COMMAND_RUNS_FAILED: ({ failed, runs, again }) =>
    `${failed} of ${runs} runs failed. To repeat them one by one:\n${again.map((line) => `  ${line}`).join('\n')}`,
  /** The vectors exceed 256 MiB as JSON, or 2 GiB as `.npy`. */
  COMMAND_INPUT_TOO_LARGE: ({ file, maxBytes }) =>
    `${file} exceeds the limit of ${maxBytes} bytes. Use .npy, or aggregateStream in a program.`,
  /** The input is neither JSON nor `.npy`. */
  COMMAND_INPUT_NOT_JSON: ({ file, reason }) =>
    `${file} is neither JSON (${printable(reason, 120)}) nor .npy. Write it as [[1, 2], [3, 4]].`,
  /** The input is not a list of vectors. */
  COMMAND_INPUT_NOT_VECTORS: ({ file, what }) =>
    `${file}: ${what} is not an array. Write [[1, 2], [3, 4]], or { "ids": ["a", "b"], "vectors": [[1, 2], [3, 4]] }.`,
  /** A coordinate is not a finite float32 number. */
  COMMAND_INPUT_NOT_FLOAT: ({ file, position, coordinate, value }) =>
    `${file}: coordinate ${coordinate} of vector ${position} is ${printable(value, 40)}, which is not a finite float32 number. Use numbers up to 3.4e38.`,
  /** `ids` needs one unique text for each vector. */
  COMMAND_INPUT_BAD_IDS: ({ file, vectors }) =>
    `${file}: "ids" must be a list of ${vectors} unique strings, one for each vector.`,
  /** `--start` needs a single vector. */
  COMMAND_INPUT_NOT_ONE: ({ file, vectors }) =>
    `${file} has ${vectors} vectors and must have one, such as [1, 2].`,
  /** A rehearsal needs one data set for each member. */
  COMMAND_DATASET_COUNT: ({ given, members, servers }) =>
    `The number of data sets is ${given}, and the number of members is ${members}. Repeat --dataset once for each member${servers === 0 ? ', or change n in the swarm file' : `. The servers come first (${servers}), and only measure the model on theirs`}.`,
  /** The swarm is too small for the rule of `--learn` and its f. */
  COMMAND_TOO_FEW_MEMBERS: ({ rule, n, f, needed, fitsMedian }) =>
    `--learn ${rule} needs ${needed} members to withstand ${f} ${f === 1 ? 'attacker' : 'attackers'}, and the swarm has ${n}, the founder included. Add ${needed - n} more, or ${fitsMedian ? 'choose --learn median' : 'allow for fewer attackers with --set f=N'}.`,
  /** A stress test's settings, code or data changed after its first runs. */
  COMMAND_INPUTS_CHANGED: ({ changed, out }) =>
    `The runs in ${out} cannot be compared with new ones, because ${printable(changed)} has changed. Start a new stress test with another --out.`,
  /** A stress test's run without attack failed or diverged. */
  COMMAND_STRESS_FAILED: ({ reason, log }) =>
    `The stress test stopped, because a run without attack gave no model. ${reason}\nIts output is in ${log}.`,
  /** Some runs of a rehearsed study did not finish. */
  COMMAND_STUDY_INCOMPLETE: ({ finished, runs, isPaused, out }) =>
    `${finished} of ${runs} runs finished at all sites${isPaused ? ', and the queue paused (study.pauseAfter)' : ''}. Fix the causes under the table. The logs are in ${out}/site-*/runs/*/state/medoid.log.`,
  /** No site has published scores of this run. */
  COMMAND_NO_SCORES: ({ data }) =>
    `${data} has no scores of a finished run. Choose a member's or a rehearsal's directory with --data. Sites must pass --publish-scores to medoid up, which they can also start again together after the run. A private swarm has no such scores, and a simulation writes them to medoid-scores.csv.`,
  /** Another process writes its results to the same directory. */
  COMMAND_OUT_IN_USE: ({ out }) =>
    `Another process writes to ${out}. Wait for it, or choose another directory with --out.`,
  /** A result cannot be written, or would replace a state file. */
  COMMAND_NOT_WRITTEN: ({ file, reason }) =>
    `Cannot write ${file}: ${printable(reason, 200)}. Choose another file, or make room if the disk is full.`,
  /** A member of a rehearsal or demo failed. `--keep` preserves the logs. */
  COMMAND_PEER_FAILED: ({ peer, reason }) => `The run ended because ${peer} failed. ${reason}`,
}

export const commandError = createErrorFactory(commandSentences)
