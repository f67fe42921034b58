/** Follows the tensors that depend on the model while the script computes one loss. */
import type { TfLayer } from '../model-types.ts'
import { maxStoredBytes } from './batch-store.ts'
import {
  type EngineTensor,
  type Input,
  type KernelCall,
  mapTensors,
  NoReplayError,
  override,
  type ReplayEngine,
  type Source,
  type Tape,
  type TapeStep,
  tensorsIn,
} from './tape.ts'

export interface CallableLayer extends TfLayer {
  readonly stateful: boolean
  apply(inputs: unknown, options?: object): unknown
}

export class TapeRecorder {
  readonly #engine: ReplayEngine
  /** By the id of their tensor. */
  readonly #sources = new Map<number, Source>()
  readonly #steps: TapeStep[] = []
  readonly #inputs: Input[] = []
  #bytes = 0
  #loss: Source | undefined
  #isInStep = false
  /** The script's own computation must go on, so only `take` throws. */
  #refusal: string | undefined

  constructor(engine: ReplayEngine, weights: readonly EngineTensor[]) {
    this.#engine = engine
    for (const variable of weights) this.#sources.set(variable.id, { kind: 'weight', variable })
  }

  /** @param anyLayer leads to the class of all layers */
  watch(objective: () => unknown, anyLayer: CallableLayer | undefined): unknown {
    const undoSteps = [this.#watchOperations(), anyLayer && this.#watchLayers(baseOf(anyLayer))]
    try {
      const loss = objective()
      this.#loss = this.#sources.get(Object(loss).id)
      return loss
    } finally {
      for (const undo of undoSteps) undo?.()
    }
  }

  /** @throws NoReplayError */
  take(): { tape: Tape; inputs: Input[] } {
    if (this.#refusal !== undefined) throw new NoReplayError(this.#refusal)
    if (this.#loss === undefined) throw new NoReplayError('a loss does not depend on the model')
    return { tape: { steps: this.#steps, loss: this.#loss }, inputs: this.#inputs }
  }

  #watchOperations(): () => void {
    const engine = this.#engine
    const run = engine.runKernelFunc.bind(engine)
    const dependsOnModel = ({ id }: EngineTensor) => (this.#sources.get(id)?.kind ?? 'input') !== 'input'

    return override(engine, {
      runKernelFunc: (operation) => {
        if (this.#isInStep || !tensorsIn(operation.inputs).some(dependsOnModel)) return run(operation)
        return this.#record(operationStep(engine, operation), operation.inputs, () => run(operation))
      },
    })
  }

  #watchLayers(base: CallableLayer): () => void {
    const { apply } = base
    const recordCall = (layer: CallableLayer, inputs: unknown, options: object | undefined) => {
      const call = () => apply.call(layer, inputs, options)
      if (this.#isInStep) return call()
      if (layer.stateful) this.#refusal = 'a layer keeps its state between batches'

      // A model reuses the object of options for its next layer.
      const given = { inputs, options: { ...options } }
      const run: TapeStep['run'] = (tensors, { isTraining }) => {
        const again = withTensors(given, tensors)
        return apply.call(
          layer,
          again.inputs,
          isTraining ? again.options : { ...again.options, training: false },
        )
      }
      return this.#record({ name: `layer ${layer.name}`, run }, given, call)
    }

    return override(base, {
      apply(this: CallableLayer, inputs, options) {
        return recordCall(this, inputs, options)
      },
    })
  }

  #record(step: Omit<TapeStep, 'sources'>, given: unknown, call: () => unknown): unknown {
    this.#isInStep = true
    try {
      const sources = tensorsIn(given).map(
        (tensor) => this.#sources.get(tensor.id) ?? this.#keepInput(tensor),
      )
      const result = call()

      for (const [position, { id }] of tensorsIn(result).entries())
        this.#sources.set(id, { kind: 'result', step: this.#steps.length, position })
      this.#steps.push({ ...step, sources })
      return result
    } finally {
      this.#isInStep = false
    }
  }

  #keepInput(tensor: EngineTensor): Source {
    const { id, shape, dtype, size } = tensor
    const source: Source = { kind: 'input', position: this.#inputs.length }
    this.#sources.set(id, source)

    this.#bytes += size * Float32Array.BYTES_PER_ELEMENT
    if (this.#bytes > maxStoredBytes) this.#refusal = `a batch has more than ${maxStoredBytes / 2 ** 20} MiB`
    else if (dtype === 'string' || dtype === 'complex64') this.#refusal = `a batch has the type ${dtype}`
    else this.#inputs.push({ values: (tensor.dataSync() as Input['values']).slice(), shape, dtype })
    return source
  }
}

function operationStep(engine: ReplayEngine, operation: KernelCall): Omit<TapeStep, 'sources'> {
  const { kernelName, inputs } = operation
  const isDropout = engine.state.scopeStack.some(({ name }) => name === 'dropout__op')

  return {
    name: isDropout ? 'dropout' : (kernelName ?? engine.state.scopeStack.at(-1)?.name ?? ''),
    run(tensors, { isTraining, undoSteps }) {
      if (isDropout && !isTraining) return tensors[0]

      // A function from `customGrad` is bound to the tensors of its first call, so these must show the new values.
      if (kernelName === undefined)
        for (const [i, first] of tensorsIn(inputs).entries())
          undoSteps.push(
            override(first, { dataId: (tensors[i] as EngineTensor).dataId, isDisposedInternal: false }),
          )
      return engine.runKernelFunc({ ...operation, inputs: withTensors(inputs, tensors) })
    },
  }
}

function withTensors<T>(value: T, tensors: readonly EngineTensor[]): T {
  const remaining = [...tensors]
  return mapTensors(value, () => remaining.shift())
}

/** Returns the prototype whose `apply` all layers inherit. */
function baseOf(layer: CallableLayer): CallableLayer {
  const parent = Object.getPrototypeOf(layer)
  return typeof parent.apply === 'function' ? baseOf(parent) : layer
}
