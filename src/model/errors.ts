/** The errors of models, learners and model files. */
import { createErrorFactory, printable, type Sentences, withFullStop } from '../util/coded-error.ts'
import { formatBytes } from '../util/format.ts'
import { badParameterSentence } from '../util/parameter.ts'

export type ModelProblem =
  | { readonly code: 'MODEL_WRONG_LENGTH'; readonly length: number; readonly dimension: number }
  | { readonly code: 'MODEL_WORKER_DIED'; readonly reason: string }
  | { readonly code: 'MODEL_WORKER_FAILED'; readonly reason: string }
  | {
      readonly code: 'MODEL_TRAINER_EXITED'
      readonly how: string
      readonly lastLine: string
      readonly pythonFolder: string
      readonly isJavaScript?: boolean
    }
  | { readonly code: 'MODEL_TRAINER_TOO_SLOW'; readonly seconds: number; readonly awaited: string }
  | { readonly code: 'MODEL_TRAINER_BAD_MESSAGE'; readonly reason: string }
  | { readonly code: 'MODEL_TRAINER_NOT_FINITE'; readonly tensor: string; readonly freezes?: boolean }
  | { readonly code: 'MODEL_TRAINER_OTHER_MODEL' }
  | {
      readonly code: 'MODEL_TRAINER_NO_FINAL_MODEL'
      readonly reason?: string | undefined
      readonly isStopped?: boolean
      readonly isSimulated?: boolean
    }
  | { readonly code: 'MODEL_TRAINER_LEFT'; readonly isAlone?: boolean }
  | { readonly code: 'MODEL_TRAINER_NO_SOCKET' }
  | { readonly code: 'MODEL_TRAINER_OLD_PYTORCH'; readonly reason: string }
  | { readonly code: 'MODEL_TRAINER_UNGUARDED' }
  | { readonly code: 'MODEL_TRAINER_LEFT_COPY'; readonly text: string }
  | { readonly code: 'MODEL_TRAINER_NO_ROOM'; readonly folder: string; readonly bytes: number }
  | { readonly code: 'MODEL_TRAINER_OLD_BACKUP'; readonly backup: string }
  | { readonly code: 'MODEL_TRAINER_OLD_CACHE'; readonly files: readonly string[]; readonly note: string }
  | { readonly code: 'MODEL_TRAINER_WANTS_STATISTICS' }
  | {
      readonly code: 'MODEL_TRAINER_OTHER_SAMPLES'
      readonly of: 'training' | 'test'
      readonly inSwarm: number
      readonly alone: number
    }
  | {
      readonly code: 'MODEL_TRAINER_NOT_MEASURED'
      readonly hasLeft: boolean
      readonly isJavaScript: boolean
      /** Whether the script's client knows nothing of the measuring round. */
      readonly isOldClient?: boolean
      /** The client's own explanation, with a remedy. */
      readonly reason?: string
    }
  | { readonly code: 'MODEL_TOO_SHORT_TO_MEASURE'; readonly rounds: number }
  | { readonly code: 'MODEL_TRAINER_LOST_ROUND'; readonly round: number }
  | { readonly code: 'MODEL_TRAINER_UNUSED_GPU'; readonly gpu: number; readonly device: string }
  | { readonly code: 'MODEL_TRAINER_REPLACED'; readonly text: string }
  | { readonly code: 'MODEL_TRAINER_IGNORES_MODEL'; readonly round: number }
  | {
      readonly code: 'MODEL_TRAINER_LOST_CONSTRAINT'
      readonly tensors: readonly { readonly name: string; readonly lost: string }[]
      readonly endangered: readonly string[]
    }
  | { readonly code: 'MODEL_TRAINER_NO_MARGIN' }
  | { readonly code: 'MODEL_TRAINER_NO_PROBE'; readonly reason: string }
  | { readonly code: 'MODEL_TRAINER_PROBE_FAILED'; readonly reason: string }
  | { readonly code: 'MODEL_TRAINER_WASTES_BUDGET'; readonly steps: number; readonly reason: string }
  | {
      readonly code: 'MODEL_TRAINER_UNCHANGED'
      readonly unchanged: number
      readonly rounds: number
      readonly unchangedSteps?: number
      readonly steps?: number
    }
  | { readonly code: 'MODEL_TRAINER_WARNING'; readonly text: string }
  | {
      readonly code: 'MODEL_TRAINER_BAD_END'
      readonly isStopped?: boolean
      readonly isSimulated?: boolean
      readonly how: string
      readonly lastLine: string
      readonly seconds: number
    }
  | { readonly code: 'MODEL_TRAINER_NAN_OUTPUT'; readonly step: number }
  | { readonly code: 'MODEL_TRAINER_NAN_METRIC'; readonly missing: readonly string[]; readonly step: number }
  | { readonly code: 'MODEL_TRAINER_NO_MEMORY'; readonly bytes: number; readonly reason: string }
  | { readonly code: 'MODEL_TRAINER_NEEDS_UNIX' }
  | { readonly code: 'MODEL_CLOSED' }
  | { readonly code: 'MODEL_NO_DATA' }
  | { readonly code: 'MODEL_SAFETENSORS_TOO_SHORT'; readonly bytes: number; readonly wantedBytes: number }
  | {
      readonly code: 'MODEL_SAFETENSORS_HEADER_TOO_LARGE'
      readonly bytes: number
      readonly maxBytes: number
    }
  | { readonly code: 'MODEL_SAFETENSORS_BAD_HEADER'; readonly reason: string }
  | { readonly code: 'MODEL_SAFETENSORS_BAD_TENSOR'; readonly tensor: string; readonly reason: string }
  | {
      readonly code: 'MODEL_OTHER_WEIGHTS'
      readonly file: string
      /** Parameters of the model that the file does not have. */
      readonly missing: readonly string[]
      /** Tensors of the file that the model does not have. */
      readonly unused: readonly string[]
    }
  | { readonly code: 'MODEL_QUANTISED_WEIGHTS'; readonly tensor: string; readonly reason: string }
  | { readonly code: 'MODEL_BAD_SHARDS'; readonly file: string; readonly reason: string }
  | { readonly code: 'MODEL_FILE_DAMAGED'; readonly file: string }
  | {
      readonly code: 'MODEL_TRAINER_KEEPS_FAILING'
      readonly request: 'train' | 'evaluate'
      readonly count: number
      readonly reason: string
    }
  | { readonly code: 'MODEL_FILE_FAILED'; readonly file: string; readonly reason: string }
  | { readonly code: 'MODEL_NOT_CALIBRATED'; readonly model: string; readonly isCertain: boolean }
  | { readonly code: 'MODEL_UNKNOWN'; readonly name: string; readonly known: readonly string[] }
  | {
      readonly code: 'MODEL_BAD_PARAMETER'
      readonly model: string
      readonly parameter: string
      readonly known: readonly string[]
    }
  | {
      readonly code: 'MODEL_BAD_VALUE'
      readonly model: string
      readonly parameter: string
      readonly value: string
      readonly allowed: string
    }
  | {
      readonly code: 'MODEL_UNFIT_DATA'
      readonly model: string
      readonly needed: string
      readonly found: string
    }

const afterNanLoss =
  ", so the model may be useless. Check the script's data for NaN, and lower its learning rate."
const afterNanMetric =
  ". An AUC, a sensitivity or a similar metric has no value if a class has no samples, so count the labels of each class. Otherwise check the data and the model's output for NaN."
const afterStop = 'The run is not finished. Start the member again to continue it.'
const afterBadEnd = ({ isSimulated = false }: { readonly isSimulated?: boolean }) =>
  isSimulated
    ? 'The run has no result. Correct the code after the training loop, and simulate again.'
    : 'Its own files may be missing, but model.safetensors in the state directory is complete. Start the member again to hand it to the script.'

type TrainerExit = Extract<ModelProblem, { code: 'MODEL_TRAINER_EXITED' }>

const pythonHint = ({ lastLine, pythonFolder }: TrainerExit) =>
  `${lastLine.includes('None') ? 'Without --dataset, medoid.dataset is None. ' : ''}To see more, run its command alone, with PYTHONPATH=${pythonFolder}.`

function javaScriptHint({ lastLine }: TrainerExit): string {
  if (/Cannot find \w+ 'medoid/.test(lastLine))
    return "Install medoid's npm package in the script's project (docs/start/typescript.md)."
  if (lastLine.includes('isNullOrUndefined'))
    return 'tfjs-node needs a function that Node.js 23 has removed. medoid/client restores it, so import that before any module that computes with tensors.'
  return `${/Received undefined|ENOENT.*undefined/.test(lastLine) ? 'Without --dataset, medoid.dataset is undefined. ' : ''}To see more, run its command alone.`
}

export const modelSentences: Sentences<ModelProblem> = {
  /** A vector's length does not fit the model. */
  MODEL_WRONG_LENGTH: (p) =>
    `A vector has ${p.length} numbers, and the model has ${p.dimension} parameters. Use the same model everywhere.`,
  /** The training thread ended, perhaps because memory ran out. */
  MODEL_WORKER_DIED: (p) => `The training thread ended unexpectedly (${p.reason}). Start the member again.`,
  /** The training thread threw an error. */
  MODEL_WORKER_FAILED: (p) =>
    `The training thread failed: ${withFullStop(p.reason, p.reason.length)} Report this error, with the log.`,
  /** The script ended unexpectedly. */
  MODEL_TRAINER_EXITED: (p) =>
    `The trainer ended unexpectedly (${p.how}). ${p.lastLine === '' ? 'It printed nothing.' : `Its last line: ${withFullStop(p.lastLine)}`} ${(p.isJavaScript ? javaScriptHint : pythonHint)(p)}`,
  /** The script did not answer in time. */
  MODEL_TRAINER_TOO_SLOW: (p) =>
    `The trainer has not sent "${p.awaited}" within ${p.seconds} s. If it needs longer, set --trainer-timeout.`,
  /** The script broke [the trainer protocol](src/model/trainer/README.md). */
  MODEL_TRAINER_BAD_MESSAGE: (p) =>
    `medoid cannot work with this trainer: ${printable(p.reason)}. src/model/trainer/README.md has the protocol and its limits.`,
  /** The script's model contains NaN or infinity. */
  MODEL_TRAINER_NOT_FINITE: (p) =>
    `The trainer's model has a number that is not finite, in ${printable(p.tensor)}. Check the script's data for NaN, lower its learning rate, or clip its gradients.${p.freezes ? ' Once BatchNorm is frozen, training may need a tenth of the learning rate.' : ''}`,
  /**
   * The restarted script builds another model than before.
   *
   * Its tensors or frozen weights differ. With common statistics, columns and facts count too.
   */
  MODEL_TRAINER_OTHER_MODEL: () =>
    'The restarted trainer has different tensors or frozen weights than before, or other columns or facts. The script must build the same model at every start.',
  /**
   * A private script keeps failing, which wastes privacy budget.
   *
   * It has failed in three charged steps, without ten successful steps in a row between them.
   */
  MODEL_TRAINER_WASTES_BUDGET: (p) =>
    `The trainer has failed in ${p.steps} steps that were charged to the privacy ledger, so this member stops and keeps the rest of its budget. Fix the script, try it with medoid rehearse, and start the member again. The last failure: ${printable(p.reason, 1024)}`,
  /** Warning: The script fails repeatedly in training or in evaluation. */
  MODEL_TRAINER_KEEPS_FAILING: ({ request, count, reason }) =>
    `The trainer has failed ${count} times since it last could ${request}. medoid keeps restarting it, so you can correct the script meanwhile. The last failure: ${printable(reason, 1024)}`,
  /** Warning: The script returned the parameters as it received them. */
  MODEL_TRAINER_UNCHANGED: (p) =>
    `The trainer returned the parameters unchanged in ${(p.steps ?? 0) > p.rounds ? `${p.unchangedSteps} of ${p.steps} steps, in ` : ''}${p.unchanged} of ${p.rounds} rounds. Check that it trains the object that it passed to medoid.join, in every round, with a learning rate above 0 and on some samples, and that no callback such as EarlyStopping restores earlier weights. In JavaScript, put await before model.fit. In Python, a Lightning Trainer fits only once. List a site that only evaluates in membership.evaluators, unless the swarm runs LEARN: LEARN has no evaluators, so every member must train.`,
  /** Warning: The client library noticed a problem, such as a changed frozen tensor. */
  MODEL_TRAINER_WARNING: (p) => `The trainer warns: ${printable(p.text, 1024)}`,
  /** Warning: The script trains on another device than `--gpu` names. */
  MODEL_TRAINER_UNUSED_GPU: ({ gpu, device }) =>
    `The script's model is on ${printable(device)}, despite --gpu ${gpu}. That option only selects the GPU that CUDA sees. Move the model there in the script, and check that the NVIDIA driver supports your framework's CUDA version.`,
  /** Warning: The script replaced the global model. The swarm's is `model.safetensors`. */
  MODEL_TRAINER_REPLACED: (p) => printable(p.text, 1024),
  /** Warning: The script's results do not depend on the global model. */
  MODEL_TRAINER_IGNORES_MODEL: (p) =>
    `In several rounds up to round ${p.round}, the trainer's results did not depend on the swarm's model, so this member trains alone. Check that the script does not replace that model after receive, for example with a checkpoint, a copy of its own, or a callback such as EarlyStopping that restores weights. If it trains until it converges, train less in a round.`,
  /** Warning: A tensor lost its signs, zeros or bounds. Name it in `exact=`. */
  MODEL_TRAINER_LOST_CONSTRAINT: ({ tensors, endangered }) => {
    const losses = tensors.slice(0, 3).map(({ name, lost }) => `the ${lost} of ${printable(name)}`)
    const found = [...tensors.map(({ name }) => name), ...endangered]
    const all = found.length > 8 ? [...new Set(found.map((name) => name.replace(/\d+/g, '*')))] : found
    const names = all.slice(0, 16).map((name) => `'${printable(name)}'`)
    const rest =
      all.length > names.length
        ? ` Add the ${all.length - names.length} further tensors of these kinds; a * matches any text.`
        : ''
    return `The swarm's model has lost ${losses.join(' and ')}, which the script had sent. Quantisation, a server optimiser or an attacker can break constraints. To keep those that all sites share, start a new swarm with [${names.join(', ')}] in the argument exact of medoid.join at every site.${rest} Do not start it from this run's model, whose values may stay wrong.`
  },
  /** Warning: An attack needed the margin's gradient, and got that of the loss. */
  MODEL_TRAINER_NO_MARGIN: () =>
    "The attack asked for the gradient of the margin, and got that of the script's loss. The margin needs a cross-entropy loss of PyTorch or TensorFlow.js, and in PyTorch no custom autograd function.",
  /** Warning: An attack got the gradients of the script's training, and not those that it asked for. */
  MODEL_TRAINER_NO_PROBE: ({ reason }) =>
    `The script cannot replay its batches: ${printable(reason, 200)}. The attack gets the gradients of its training instead, so ahead, mode and the probed model have no effect, and the result may understate the harm. Test the attack on a plain training loop in PyTorch or TensorFlow.js.`,
  /** The script could not compute a gradient for an attack. Its training goes on. */
  MODEL_TRAINER_PROBE_FAILED: ({ reason }) =>
    `The script's probe failed: ${printable(reason, 200)}. Check that the probed model is valid.`,
  /**
   * Warning: The script failed, and its training was not repeated.
   *
   * The step was private, or the run ended.
   */
  MODEL_TRAINER_LOST_ROUND: (p) =>
    `The trainer failed in round ${p.round} and could not repeat that training, so the model lacks it. The log has the failure. Fix the script before the next run.`,
  /** Warning: The script did not follow the measuring round. */
  MODEL_TRAINER_NOT_MEASURED: (p) =>
    `The trainer has not measured BatchNorm's statistics at the final weights, so they may not fit the model. ${measuringRemedy(p)} See docs/guides/scripts.md#batchnorm.`,
  /** Warning: The run is too short for a measuring round. */
  MODEL_TOO_SHORT_TO_MEASURE: ({ rounds }) =>
    `This run trains in every round, so BatchNorm's statistics may not fit the final weights. agreement.measuringRound needs at least ${rounds} rounds, and --rounds must add at least 2.`,
  /** Warning: A script without `with` left its loop, and may lack the final model. */
  MODEL_TRAINER_LEFT: (p) =>
    p.isAlone
      ? 'The trainer left its loop and exited while it trained alone. For a verdict, put the loop into `with medoid.join(model) as swarm:`.'
      : 'The trainer left its loop and exited, and did not run to its end again with the final model. So its own files may not hold that model: it is model.safetensors in the state directory. To get it in the script, put the loop into `with medoid.join(model) as swarm:`.',
  /** A wrapper such as `docker run` or `ssh` dropped `MEDOID_SOCKET`. */
  MODEL_TRAINER_NO_SOCKET: () =>
    'The trainer began to train alone, because its environment lacks MEDOID_SOCKET. A wrapper such as docker, ssh or env -i must pass on all MEDOID_* variables, and share the temporary folder and /dev/shm. Or start medoid itself within that wrapper.',
  /** The script uses a feature that [needs a later PyTorch](docs/guides/scripts.md). */
  MODEL_TRAINER_OLD_PYTORCH: ({ reason }) => withFullStop(reason),
  /** Warning: Files outside the script's copy of the project changed during an extra run, such as in `../out`. */
  MODEL_TRAINER_LEFT_COPY: ({ text }) => text,
  /** The temporary folder has no room for the copy in which an [extra run](docs/guides/scripts.md#runs-outside-the-swarm) works. */
  MODEL_TRAINER_NO_ROOM: ({ folder, bytes }) =>
    `The trainer must start in a copy of the working directory, which needs ${formatBytes(bytes)} in ${folder}. Name large data in --dataset, move them out of this directory, or set TMPDIR to a larger disk.`,
  /** Warning: An earlier release was killed during a baseline, and has left a backup of the script's files. */
  MODEL_TRAINER_OLD_BACKUP: ({ backup }) =>
    `An earlier release was killed while the trainer ran outside the swarm, so the script's files may hold the results of that run, which are never private. The swarm's versions are under ${backup}/files, by their absolute paths. Copy back those that you want, and delete ${backup}.`,
  /** An earlier release was stopped after the script had written files with a guessed partition or placeholder statistics. */
  MODEL_TRAINER_OLD_CACHE: ({ files, note }) =>
    `An earlier release started the trainer with a guessed partition or placeholder statistics, and these files appeared: ${listOf(files)}. Delete those that are caches of prepared data, then delete ${note}, and start again.`,
  /** The script asked for common statistics that it already had. */
  MODEL_TRAINER_WANTS_STATISTICS: () =>
    'The trainer waits for the common statistics, although MEDOID_STATISTICS is not "unknown". Do not change that variable.',
  /** The script had other `samples` alone than in the swarm. */
  MODEL_TRAINER_OTHER_SAMPLES: (p) =>
    `The trainer had ${p.inSwarm} ${p.of} samples in the swarm and ${p.alone} alone, so no verdict on the two models is valid. Let it read the same data in every phase, and repeat the command with --baseline.`,
  /** Warning: A script without `with` left its loop, and kept running. */
  MODEL_TRAINER_UNGUARDED: () =>
    'The trainer left its loop early and kept running, so it could not be measured after training alone. It runs alone only with --baseline. Put the loop into `with medoid.join(model) as swarm:`, and save after that block.',
  /**
   * The script never received the final model.
   *
   * It kept failing at the end. After Ctrl-C this is a warning: the script was training or restarting.
   */
  MODEL_TRAINER_NO_FINAL_MODEL: (p) =>
    p.isStopped
      ? `The trainer was busy or had ended when this member stopped, so it did not receive the latest model. ${afterStop}`
      : `The trainer ${p.reason === undefined ? 'was still training or restarting' : 'could not be started again'} at the end, so it never received the final model. ${afterBadEnd(p)}${p.reason === undefined ? '' : ` The last failure: ${printable(p.reason, 1024)}`}`,
  /** The script failed or hung after it received the final model. */
  MODEL_TRAINER_BAD_END: (p) =>
    `The trainer failed after ${p.isStopped ? 'this member was stopped' : 'it received the final model'} (${p.how}), or took over ${p.seconds} s (--trainer-timeout). Its last line: ${withFullStop(p.lastLine)} ${p.isStopped ? afterStop : afterBadEnd(p)}`,
  /** Warning: The model's output contained NaN. */
  MODEL_TRAINER_NAN_OUTPUT: (p) =>
    `The model's output contained NaN at round ${p.step}, so the model may be useless. Check the script's data for NaN, and lower its learning rate.`,
  /** Warning: A metric was NaN or infinite. */
  MODEL_TRAINER_NAN_METRIC: (p) =>
    `The trainer reported NaN or infinity for ${listOf(p.missing)} ${p.step > 0 ? `at round ${p.step}` : 'before it has trained'}${p.missing.some((name) => /loss/i.test(name)) ? afterNanLoss : afterNanMetric}`,
  /** medoid cannot share memory with the script. */
  MODEL_TRAINER_NO_MEMORY: (p) =>
    `Cannot share ${p.bytes} bytes with the trainer: ${printable(p.reason)}. Free space in /dev/shm or the temporary folder.`,
  /** `--trainer` was given on Windows. */
  MODEL_TRAINER_NEEDS_UNIX: () =>
    'A training script needs Unix sockets, which Node.js lacks on Windows. Run medoid and the script in WSL 2.',
  /** A server, which has no data, was asked for a gradient. */
  MODEL_NO_DATA: () =>
    'A server cannot compute a gradient, because it has no data. Correct the roles in the roster.',
  /** A learner was used after it was closed. */
  MODEL_CLOSED: () => 'The learner is closed. Create another one.',
  /** The safetensors file is truncated. */
  MODEL_SAFETENSORS_TOO_SHORT: (p) =>
    `The file has ${p.bytes} bytes and needs at least ${p.wantedBytes}. It is truncated: copy it again.`,
  /** The header exceeds 16 MiB. Save such a model in shards. */
  MODEL_SAFETENSORS_HEADER_TOO_LARGE: (p) =>
    `The file's header has ${p.bytes} bytes, and the limit is ${p.maxBytes}. Choose a model file that medoid saved.`,
  /** The safetensors header is invalid. */
  MODEL_SAFETENSORS_BAD_HEADER: (p) =>
    `The header is not valid safetensors: ${printable(p.reason)}. The file is damaged or has another format.`,
  /** A tensor is invalid, or belongs to another model. */
  MODEL_SAFETENSORS_BAD_TENSOR: (p) =>
    `The tensor ${printable(p.tensor, 64)} is invalid: ${printable(p.reason)}. The file is damaged or belongs to another model.`,
  /**
   * The file of weights belongs to another model.
   *
   * It lacks parameters of the model, or has them in other shapes.
   */
  MODEL_OTHER_WEIGHTS: (p) =>
    `${p.file} does not have the weights of this model: it lacks ${listOf(p.missing)}${p.unused.length === 0 ? '' : `, and has instead ${listOf(p.unused)}`}. Rename its tensors, or choose the file of this model.`,
  /**
   * The weights are quantised or complex.
   *
   * They have scale factors, less than 8 bits, or complex numbers.
   */
  MODEL_QUANTISED_WEIGHTS: (p) =>
    `The tensor ${printable(p.tensor, 64)} ${printable(p.reason)}, which medoid does not support. Save the weights as float32, float16 or bfloat16.`,
  /** The index of shards is invalid. */
  MODEL_BAD_SHARDS: (p) =>
    `${p.file} is not a valid index of shards: ${printable(p.reason)}. Copy the whole checkpoint again, or name a safetensors file.`,
  /** A model file does not match its checksum. */
  MODEL_FILE_DAMAGED: (p) =>
    `${p.file} is damaged: its content does not match its checksum. Restore it from a backup, or copy it again.`,
  /** A model file cannot be read or written. */
  MODEL_FILE_FAILED: (p) =>
    `Cannot read or write ${p.file}: ${p.reason}. Check the path and its permissions.`,
  /** The model overstates rare classes, and the class frequencies that correct this are missing. */
  MODEL_NOT_CALIBRATED: (p) =>
    `${p.model} ${p.isCertain ? 'was trained on balanced batches, so' : 'does not say whether it was trained on balanced batches. If so, as by default,'} it overstates rare classes without a site's class frequencies. Name the state directory of a member that has trained, or put its calibration.json beside model.onnx. For uncorrected outputs, pass --no-calibration.`,
  /** The model is neither an ONNX file nor built in. */
  MODEL_UNKNOWN: (p) =>
    `"${printable(p.name, 80)}" is neither an ONNX file nor a built-in model. Choose one of ${p.known.join(', ')}, or a path that ends in .onnx.`,
  /** A built-in model's parameter is unknown or repeated. */
  MODEL_BAD_PARAMETER: (p) => badParameterSentence(p.model, p.parameter, p.known),
  /** A built-in model's parameter has an invalid value. */
  MODEL_BAD_VALUE: (p) =>
    `${p.model}:${p.parameter} is "${printable(p.value, 40)}" and must be ${p.allowed}.`,
  /**
   * The built-in model does not support these data.
   *
   * For example, `gpt` cannot train on images.
   */
  MODEL_UNFIT_DATA: (p) =>
    `The model ${p.model} needs ${p.needed}, and the data have ${printable(p.found)}. Choose another model.`,
}

/** Lists up to five names, followed by "and N more" if there are others. */
function listOf(names: readonly string[]): string {
  const most = 5
  const more = names.length > most ? `, and ${names.length - most} more` : ''
  return `${names
    .slice(0, most)
    .map((name) => printable(name, 80))
    .join(', ')}${more}`
}

export const modelError = createErrorFactory(modelSentences)

function measuringRemedy(problem: Extract<ModelProblem, { code: 'MODEL_TRAINER_NOT_MEASURED' }>): string {
  if (problem.reason !== undefined) return printable(problem.reason, 1024)
  if (problem.hasLeft)
    return 'It had left its loop. To end a run early, call swarm.stop(), and stay in the loop.'
  if (problem.isOldClient) return "Its client does not know this round. Upgrade the script's medoid package."

  const flag = problem.isJavaScript ? 'isMeasuring' : 'is_measuring'
  return `While swarm.${flag} is true, keep the weights, and set the statistics to their mean over the training batches.`
}
