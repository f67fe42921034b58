/** Prepares training: opens the data sets, and loads the model into an engine such as ONNX Runtime. */
import type { DataSettings } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { joinDatasets } from '../../data/join-datasets.ts'
import type { LogitLayout } from '../../data/logit-layout.ts'
import { openLocalData } from '../../data/open-data.ts'
import { holdOutRecords } from '../../data/parts/held-out-records.ts'
import { isFirstReading } from '../../data/reading.ts'
import { redacting, withRedactedErrors } from '../../data/redact.ts'
import type { Dataset, Samples } from '../../data/samples.ts'
import { encodeSampleFormat, factsOfOne } from '../../data/shared-facts.ts'
import { Cleanup } from '../../util/cleanup.ts'
import { canonicalJson, type Json } from '../../util/digest.ts'
import type { EngineResult } from '../engines/choose-engine.ts'
import { onnxruntimeEngine } from '../engines/onnxruntime.ts'
import { withWeights } from '../files/state-dict.ts'
import type { Graph } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import type { LearnerData, LearnerOptions } from '../learner-options.ts'
import { chooseLoss, layoutFor, outputsFor } from './choose-loss.ts'
import { finalActivation } from './final-activation.ts'
import { GraphNetwork } from './graph-network.ts'
import { isModelFile, openModel } from './open-model.ts'
import { openBuiltIn, openNetwork } from './open-network.ts'

/** The data sets as read from disk, before a member selects its share of the training samples. */
export interface OpenedSamples {
  readonly train: Dataset
  readonly test: Dataset
  /** The test samples that all members have, if the option `commonTest` names any. */
  readonly common: Dataset | undefined
  /** A text that describes the samples' format. Model files store it in their metadata. */
  readonly format: string
  readonly settings: DataSettings
  close(): Promise<void>
}

/**
 * Opens the training and test data.
 *
 * @param parsed the data settings, if the caller has already parsed them. This avoids loading the parser, which takes 7
 *   MB in each thread
 * @throws DATA_*
 */
export async function openSamples(data: LearnerData, parsed?: DataSettings): Promise<OpenedSamples> {
  const cleanup = new Cleanup()
  try {
    const own = await readSamples(data, parsed, cleanup)
    const others: Dataset[] = []
    for (const source of data.pooledWith ?? [])
      others.push((await readSamples({ ...data, source }, parsed, cleanup)).train)
    const train = others.length > 0 ? joinDatasets(own.train, others) : own.train
    return { ...own, train, close: () => cleanup.run() }
  } catch (error) {
    await cleanup.run()
    throw error
  }
}

/** Adds the closing of each opened data set to `cleanup`. */
async function readSamples(
  {
    source,
    commonTest,
    samples,
    facts: shared,
    heldOutKey,
    isolated = true,
    evaluatesOnly,
    scratch,
    reservedBytes = 0,
  }: LearnerData,
  parsed: DataSettings | undefined,
  cleanup: Cleanup,
): Promise<Omit<OpenedSamples, 'close'>> {
  const settings = parsed ?? (await import('../../data/data-settings.ts')).parseDataSettings(samples)
  const options = { reservedBytes, ...(scratch !== undefined && { scratch }) }
  const isPrivate = heldOutKey !== undefined
  const isIsolated = isolated && isPrivate && !isFirstReading(settings)
  const holdout = evaluatesOnly ? 1 : isPrivate && !isIsolated ? 0 : settings.holdout
  const given = shared ?? declaredFacts(settings)
  const data = await redacting(isPrivate, source, () =>
    openLocalData({ ...settings, holdout }, source, {
      ...options,
      isolated: isIsolated,
      hasFacts: given !== undefined,
    }),
  )
  cleanup.add(() => data.close())
  const facts = given ?? factsOfOne(data.summary, settings)
  const { train, test } = await redacting(isPrivate, source, async () => {
    const opened = await data.open(facts)
    // The network needs inputs to choose its engine, and to estimate batch normalisation.
    if (evaluatesOnly) return { train: opened.test, test: opened.test }
    if (!isPrivate) return opened
    const keyed = { ...settings, isolated: isIsolated }
    const parts = data.test === undefined ? await holdOutRecords(opened.train, heldOutKey, keyed) : opened
    return { train: withRedactedErrors(parts.train, source), test: withRedactedErrors(parts.test, source) }
  })
  const classes = [...(train.target?.classes ?? (train.target?.range ? settings.classes : []))]
  // Members sign this text. A joiner gets the mappings with sorted keys, and a founder in the order of its file.
  const { merge, scales, levels } = settings
  const sorted = JSON.parse(canonicalJson({ merge, scales, levels } as Json))
  const format = encodeSampleFormat({ settings: { ...settings, ...sorted, classes }, facts })
  const commonData =
    commonTest === undefined
      ? undefined
      : await openLocalData({ ...settings, classes, holdout: 1 }, commonTest, options)
  cleanup.add(() => commonData?.close())
  const common = (await commonData?.open(facts))?.test
  return { train, test, common, format, settings }
}

/**
 * Opens a model. A built-in model is sized to fit the data in `train`, for example with one output for each class.
 *
 * @throws MODEL_*
 */
export function openModelFor(
  { model, seed }: Pick<LearnerOptions, 'model' | 'seed'>,
  train: Dataset,
): Promise<Graph> {
  return openModel(model, { seed, task: { inputs: train.inputs, outputs: outputsFor(train.target) } })
}

type NetworkOptions = Omit<LearnerOptions, 'data' | 'privacy'> & { readonly data: Pick<LearnerData, 'split'> }

/**
 * Opens the model on the engine that the options choose.
 *
 * @throws MODEL_*
 */
export async function openNetworkFor(
  { model, weights, backend, threads, selection, loss, seed, batch, data }: NetworkOptions,
  { train, settings }: OpenedSamples,
): Promise<{ readonly network: GraphNetwork; readonly engines: readonly EngineResult[] }> {
  const first = await openModelFor({ model, seed }, train)
  const graph = weights === undefined ? first : await withWeights(first, weights)
  const readBatch = () => train.read(Uint32Array.from({ length: batch }, (_, i) => i % train.size))
  const options = {
    model: graph,
    ...(await fitLoss(graph, { given: loss, selection, train, settings }, readBatch)),
    ...(selection && { selection }),
    // If all members have the whole data set, they compare gradients from the same samples bit by bit.
    dropout: data.split?.kind !== 'whole',
    seed,
  }
  return isModelFile(model)
    ? openNetwork(options, await readBatch(), { choice: backend, threads })
    : openBuiltIn(options, readBatch, { choice: backend, threads })
}

interface FitOptions extends Pick<LearnerOptions, 'selection'> {
  readonly given: Loss | undefined
  readonly train: Dataset
  readonly settings: DataSettings
}

/** Returns the loss for the model and the targets, and the layout of the logits if the targets are labels or masks. */
async function fitLoss(
  model: Graph,
  { given, selection, train: { target }, settings }: FitOptions,
  readBatch: () => Promise<Samples>,
): Promise<{ readonly loss: Loss; readonly logits?: LogitLayout | undefined }> {
  if (target === undefined) return { loss: given ?? { kind: 'output' } }
  if (target.cardinalities) return { loss: given ?? { kind: 'cross-entropy' } }
  const samples = await readBatch()
  const options = { model, engine: onnxruntimeEngine(), seed: 0, ...(selection && { selection }) }
  const output = new GraphNetwork({ ...options, loss: { kind: 'output' } }).outputShape(samples)
  const task = { given, output, samples, target, settings, activation: finalActivation(model)?.operation }
  const loss = chooseLoss(task)
  return { loss, logits: target.range && layoutFor(loss, task) }
}
