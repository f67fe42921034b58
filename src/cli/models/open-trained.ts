/** Loads a trained model for `medoid evaluate` and `medoid predict`, and determines how to encode data for it. */
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { ownOnnxName } from '../../daemon/baseline/personalised-model.ts'
import { isOwnModelStale } from '../../daemon/baseline/stored-personalised-model.ts'
import { needsCalibration } from '../../daemon/history/needs-calibration.ts'
import { checkStateFormat } from '../../daemon/state/format.ts'
import type { DataSettings } from '../../data/data-settings.ts'
import { decodeSampleFormat } from '../../data/decode-facts.ts'
import { guessKind, openLocalData } from '../../data/open-data.ts'
import { isFirstReading } from '../../data/reading.ts'
import {
  combineSummaries,
  type DataSummary,
  emptySummary,
  type SampleFormat,
} from '../../data/shared-facts.ts'
import { type Calibration, readCalibration } from '../../model/calibration.ts'
import { onnxruntimeEngine } from '../../model/engines/onnxruntime.ts'
import { modelError } from '../../model/errors.ts'
import { readTensorFile } from '../../model/files/model-file.ts'
import { withWeights } from '../../model/files/state-dict.ts'
import { notedLoss, onnxName } from '../../model/files/trained-model.ts'
import type { Graph } from '../../model/graph/graph.ts'
import type { Loss } from '../../model/graph/losses.ts'
import { finalActivation, withLogits } from '../../model/training/final-activation.ts'
import { openModel } from '../../model/training/open-model.ts'
import { Predictor } from '../../model/use/predictions.ts'
import { commandError } from '../../util/command-errors.ts'
import { changeSettings } from './data.ts'

export interface TrainedFlags {
  /** An ONNX file, or the state directory of a peer. */
  readonly model: string
  /** The file or the directory with the samples. */
  readonly data: string
  /** Settings of the data, such as `target=income`. They replace those in the model file. */
  readonly set: readonly string[]
  /** Samples in a batch. */
  readonly batch: number
  readonly json: boolean
  /** Whether to add the log class frequencies in a peer's state directory to the logits. @default true */
  readonly calibration?: boolean
  /** Whether to use the member's own model in the state directory. @default false */
  readonly own?: boolean
}

export interface TrainedModel {
  /** Returns logits where the model predicts classes, labels or tokens, also if it ends in Sigmoid or Softmax. */
  readonly predictor: Predictor
  readonly format: SampleFormat
  /** The loss with which the model was trained; undefined if the file does not tell. */
  readonly loss: Loss | undefined
  /** The operation that turns the model's logits into probabilities, if it has one. */
  readonly activation: string | undefined
  /** Whether the outputs are quantities. */
  readonly isQuantity: boolean
  /** Whether the predictor adds the member's log class frequencies to the logits. */
  readonly isCalibrated: boolean
}

/**
 * Loads a trained built-in model, `mlp` or `cnn`, from `model.safetensors` in `directory`. Returns undefined if that
 * file is missing or belongs to another model.
 */
async function openBuiltIn(directory: string): Promise<Graph | undefined> {
  const weights = join(directory, 'model.safetensors')
  if (!existsSync(weights)) return undefined
  const { model = '' } = (await readTensorFile(weights)).metadata
  if (model !== 'mlp' && model !== 'cnn') return undefined
  return withWeights(await openModel(model, { seed: 0 }), weights)
}

/** The files of a state directory to which its class frequencies belong. */
const stateFile = /^(?:model|own|agreed)\.onnx$/

/** @returns `directory`: the folder that may have the model's calibration */
async function openGraph({ model, own }: TrainedFlags): Promise<{ graph: Graph; directory?: string }> {
  const refuse = (allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option: 'the model', value: model, allowed })
  const isDirectory = (await stat(model).catch(() => undefined))?.isDirectory() === true
  // The weights in a state directory stand for the ONNX file beside them.
  const weights = isDirectory ? undefined : /^(model|own)\.safetensors$/.exec(basename(model))?.[1]
  if (own && !isDirectory && weights !== 'own') throw refuse('the state directory of a member, with --own')
  if (!isDirectory && weights === undefined) {
    if (!model.endsWith('.onnx')) throw refuse('an ONNX file, or the state directory of a member')
    const graph = await openModel(model, { seed: 0 })
    return stateFile.test(basename(model)) ? { graph, directory: dirname(model) } : { graph }
  }
  const directory = isDirectory ? model : dirname(model)
  await checkStateFormat(directory)
  const isOwn = own || weights === 'own'
  if (isOwn && (await isOwnModelStale(directory)))
    throw refuse(
      'a directory whose personalised model belongs to its latest run. The earlier one is in round-N; medoid up --baseline makes a new one',
    )
  const file = join(directory, isOwn ? ownOnnxName : onnxName)
  const graph = existsSync(file)
    ? await openModel(file, { seed: 0 })
    : !isOwn && (await openBuiltIn(directory))
  if (graph) return { graph, directory }
  const saved = join(directory, 'model.safetensors')
  if (existsSync(saved) && /^\d+$/.test((await readTensorFile(saved)).metadata.model ?? ''))
    throw refuse(
      `a model that medoid has trained itself. Only your script knows this model: load ${saved} there`,
    )
  throw refuse(
    isOwn
      ? `a directory with ${ownOnnxName}, which medoid up --baseline writes for built-in and ONNX models`
      : `a directory with ${onnxName}, which a member writes every saveEverySteps rounds and at the end`,
  )
}

/**
 * Loads a trained model, and determines how data must be encoded for it.
 *
 * @param hasTargets true if the data include the correct answers (labels)
 * @throws COMMAND_BAD_OPTION, MODEL_*, DATA_*
 */
export async function openTrained(flags: TrainedFlags, hasTargets: boolean): Promise<TrainedModel> {
  const { data, set, calibration = true } = flags
  const { graph, directory } = await openGraph(flags)
  const known = decodeSampleFormat(graph.notes?.get('samples') ?? '')
  const settings = changeSettings(known?.settings ?? { kind: await guessKind(data) }, set)
  const loss = notedLoss(graph)
  const activation = finalActivation(graph)?.operation
  // `predict` prints the outputs themselves if the settings ask for numbers, but `evaluate` measures by the loss.
  const hasLogitLoss = loss?.kind === 'bce-logits' || loss?.kind === 'cross-entropy'
  const isQuantity =
    settings.predict === 'number'
      ? !(hasTargets && hasLogitLoss && settings.kind === 'arrays')
      : loss?.kind === 'mse' &&
        settings.classes.length === 0 &&
        (hasTargets || (!isFirstReading(settings) && activation !== 'Softmax'))
  const engine = onnxruntimeEngine({ threads: availableParallelism() })
  const own =
    calibration && known && !isQuantity
      ? await findCalibration(flags.model, graph, directory, known)
      : undefined
  const predictor = new Predictor(isQuantity ? graph : withLogits(graph), engine, own)
  const facts = known?.facts ?? (await factsOf(settings, data, hasTargets))
  return {
    predictor,
    format: { settings, facts },
    loss,
    activation,
    isQuantity,
    isCalibrated: own !== undefined,
  }
}

/** @throws MODEL_NOT_CALIBRATED, MODEL_FILE_FAILED */
async function findCalibration(
  model: string,
  graph: Graph,
  directory: string | undefined,
  format: SampleFormat,
): Promise<Calibration | undefined> {
  const own = directory === undefined ? undefined : await readCalibration(directory, format.settings.classes)
  if (own !== undefined) return own
  const need = await needsCalibration(graph, format, directory)
  if (need === 'no') return undefined
  throw modelError({ code: 'MODEL_NOT_CALIBRATED', model, isCertain: need === 'yes' })
}

/** Returns the facts of the given data, for a model file that has none. */
async function factsOf(settings: DataSettings, data: string, hasTargets: boolean): Promise<DataSummary> {
  // Pictures and arrays need no facts about the training data, except with `normalise: all`.
  const isPlain = settings.kind !== 'table' && settings.kind !== 'text' && settings.normalise !== 'all'
  if (isPlain && !hasTargets) return emptySummary
  const local = await openLocalData(settings, data)
  await local.close()
  return combineSummaries([local.summary], 0)
}
