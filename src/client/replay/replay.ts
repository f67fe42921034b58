/**
 * Answers `probe`: the script's own loss and its gradient at any model, on batches that the script has trained. The
 * replay keeps the numbers and branches that the loss had in JavaScript, outside the model's layers.
 */
import type { ProbeRequest, TrainerReport } from '../../model/trainer/messages.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { type Random, seededRandom } from '../../util/prng.ts'
import type { ScriptAnswer } from '../daemon-link.ts'
import { member } from '../environment.ts'
import type { TensorExchange } from '../exchange.ts'
import type { ModelMemory } from '../model-memory.ts'
import { isVariable } from '../model-tensors.ts'
import { isPlainObject } from '../plain-object.ts'
import { needsDownload, type TfEngine } from '../tf-engine.ts'
import { type BatchGroup, BatchStore, type KeptBatch, withSamples } from './batch-store.ts'
import { classesInBatch, errorRate, findClassifier } from './margin.ts'
import {
  type EngineTensor,
  NoReplayError,
  override,
  type ReplayContext,
  type ReplayEngine,
  runTape,
} from './tape.ts'
import { type CallableLayer, TapeRecorder } from './tape-recorder.ts'

/** The size that is assumed for a batch without a batch axis. */
const usualBatch = 25
const maxReasonLength = 200

type Question = Pick<ProbeRequest, 'objective' | 'mode'>

export class Replay {
  readonly #engine: ReplayEngine
  readonly #exchange: TensorExchange
  readonly #layers: readonly CallableLayer[]
  #store = new BatchStore()
  #refusal: string | undefined
  #unwatch: (() => void) | undefined

  constructor(engine: TfEngine, exchange: TensorExchange, model: unknown) {
    this.#engine = engine as ReplayEngine
    this.#exchange = exchange
    this.#layers = layersIn(model)

    const tensors = exchange.exchangedTensors()
    const inLayers = new Set(this.#layers.flatMap(({ weights }) => weights.map((weight) => weight.read())))
    if (needsDownload()) this.#refusal = 'WebGPU cannot read a batch while it trains'
    else if (!tensors.every(({ source }) => isVariable(source))) this.#refusal = 'the model has typed arrays'
    else if (tensors.some(({ role, source }) => role === 'buffer' && !inLayers.has(source)))
      this.#refusal = 'medoid.join got moving statistics without their layers'
  }

  /** Watches the engine's gradients until `endRound`. */
  beginRound(): void {
    const engine = this.#engine
    const gradients = engine.gradients.bind(engine)
    const weights = this.#exchange.allTensors().map(({ source }) => source as EngineTensor)

    this.#unwatch = override(engine, {
      gradients: (objective, variables, ...rest) => {
        if (engine.state.gradientDepth > 0) this.#refuse(new NoReplayError('the loss contains a gradient'))
        const isWanted = this.#refusal === undefined && !this.#store.isFull
        if (!isWanted || !weights.some((weight) => variables.includes(weight)))
          return gradients(objective, variables, ...rest)

        const recorder = new TapeRecorder(engine, weights)
        const result = gradients(() => recorder.watch(objective, this.#layers[0]), variables, ...rest)
        if (this.#refusal === undefined) this.#keep(recorder)
        return result
      },
    })
  }

  endRound(): void {
    this.#unwatch?.()
    this.#unwatch = undefined
  }

  /** Tries the new kinds of batches. Returns the fields of `trained` that say whether probes work. */
  report(): Pick<TrainerReport, 'replays' | 'noReplay'> {
    try {
      for (const group of this.#store.groups)
        group.mayMix ??= this.#isolated(seededRandom(0, 'trial'), () => this.#try(group))
    } catch (error) {
      this.#refuse(error)
    }

    if (this.#store.groups.length > 0) return { replays: true }
    return { noReplay: this.#refusal ?? 'the script has computed no gradient of its variables' }
  }

  answer({ draw, samples, ...question }: ProbeRequest, memory: ModelMemory): ScriptAnswer {
    try {
      const batches = this.#store.draw(seededRandom(member, 'probed samples', draw), samples)
      const { gradient, ...found } = this.#isolated(seededRandom(member, 'probed noise', draw), () => {
        this.#exchange.load(memory)
        return this.#mean(batches, question)
      })
      memory.write(gradient.length, gradient)
      return { kind: 'probed', ...found }
    } catch (error) {
      return { kind: 'probed', noReplay: reasonOf(error).slice(0, maxReasonLength) }
    }
  }

  #keep(recorder: TapeRecorder): void {
    try {
      const { tape, inputs } = recorder.take()
      const classifier = findClassifier(tape, inputs)
      const samples = classifier ? inputs[classifier.labels] : inputs.find(({ shape }) => shape[0])
      this.#store.add({ tape, inputs, size: samples?.shape[0] || usualBatch, classifier })
    } catch (error) {
      this.#refuse(error)
    }
  }

  /** The other batches alone would give only a part of the loss. */
  #refuse(error: unknown): void {
    this.#refusal = reasonOf(error).slice(0, maxReasonLength)
    this.#store = new BatchStore()
  }

  /** Throws unless the group can be replayed. Returns whether its loss ignores the order of the rows. */
  #try({ first: batch, samplesByClass }: BatchGroup): boolean {
    const lossOf = (one: KeptBatch) => this.#mean([one], { objective: 'loss', mode: 'eval' }).loss
    const loss = lossOf(batch)
    if (samplesByClass.size === 0) return false

    const rotated = Array.from({ length: batch.size }, (_, i) => ({ batch, row: (i + 1) % batch.size }))
    return Math.abs(lossOf(withSamples(batch, rotated)) - loss) <= 1e-7 + 1e-4 * Math.abs(loss)
  }

  /** Restores all variables after `work`. Dropout takes its seeds from `Math.random`, which the script may have seeded. */
  #isolated<T>(random: Random, work: () => T): T {
    const engine = this.#engine
    return engine.tidy('probe', () => {
      const before = Object.values(engine.state.registeredVariables).map((variable) => ({
        variable,
        dataId: variable.dataId,
        values: engine.runKernel('Identity', { x: variable as unknown as EngineTensor }, {}),
      }))
      const restoreRandom = override(Math, { random: () => random.uniform() })

      try {
        const result = work()
        // `tidy` would search a gradient's numbers for tensors, but not a function.
        return () => result
      } finally {
        restoreRandom()
        for (const { variable, dataId, values } of before)
          if (variable.dataId !== dataId) variable.assign(values)
      }
    })()
  }

  #mean(batches: Iterable<KeptBatch>, question: Question) {
    const sum = new Float32Array(this.#exchange.dimension)
    let { objective } = question
    let total = 0
    let count = 0

    for (const batch of batches) {
      if (batch.classifier === undefined) objective = 'loss'
      total += batch.size * this.#engine.tidy('batch', () => this.#addGradient(sum, batch, question))
      count += batch.size
    }
    return { objective, loss: total / count, gradient: sum.map((value) => value / count) }
  }

  /** Adds the gradient of the batch, times its size, to `sum`. Returns the objective's value. */
  #addGradient(
    sum: Float32Array,
    { tape, inputs, size, classifier }: KeptBatch,
    { objective, mode }: Question,
  ): number {
    const engine = this.#engine
    const parameters = this.#exchange.exchangedTensors().filter(({ role }) => role !== 'buffer')
    const tensors = inputs.map(({ values, shape, dtype }) => engine.makeTensor(values, shape, dtype))
    const context: ReplayContext = { isTraining: mode === 'train', undoSteps: [] }

    const compute = () => {
      if (objective === 'loss' || classifier === undefined) return runTape(tape, tensors, tape.loss, context)
      const scores = runTape(tape, tensors, classifier.scores, context)
      return errorRate(engine, classifier, scores, classesInBatch(classifier, inputs))
    }

    try {
      const { value, grads } = engine.gradients(
        compute,
        parameters.map(({ source }) => source),
      )
      for (const [i, { name }] of parameters.entries()) {
        const values = grads[i]?.dataSync() ?? []
        const part = sum.subarray(this.#exchange.offsets.get(name))
        for (let k = 0; k < values.length; k++) part[k] = (part[k] as number) + size * (values[k] as number)
      }
      return Number(value.dataSync()[0])
    } finally {
      for (const undo of context.undoSteps.reverse()) undo()
    }
  }
}

/** Returns the outermost layers. A model is a layer too. */
function layersIn(part: unknown): CallableLayer[] {
  if (Array.isArray(part) || isPlainObject(part)) return Object.values(part).flatMap(layersIn)
  return typeof Object(part).getWeights === 'function' ? [part as CallableLayer] : []
}
