/**
 * Names the variables that a script's loss uses, but that its model does not list. TensorFlow.js, for example, omits a
 * layer inside a custom layer. python/medoid/_outside.py does the same for PyTorch.
 */
import { someOf } from './errors.ts'
import { isVariable, type ScriptTensor, sizeOfShape, statisticsPattern } from './model-tensors.ts'
import type { TfVariable } from './model-types.ts'
import { withValues } from './native-tensors.ts'
import { warn } from './output.ts'
import { needsDownload, type TfEngine } from './tf-engine.ts'

const remedy =
  "Start a new swarm with them in the model, as in medoid.join({ model, extra }), where extra is a layer or a variable. To keep them at this member, also pass local: ['extra*']."

/** A copy is recognised by this many of its first values, and may have this relative distance. */
const [comparedValues, copyTolerance] = [256, 0.01]

export class OutsideVariables {
  /** A script may make new variables in every round, so each kind gets one warning. */
  readonly #warned = new Set<'trained' | 'constant'>()
  /** The `dataId` of each variable at the start of the round. */
  #versions = new Map<TfVariable, object>()
  readonly #read = new Set<TfVariable>()
  readonly #withGradient = new Set<object>()
  #unwatch: (() => void) | undefined

  get hasFound(): boolean {
    return this.#warned.size > 0
  }

  /** Watches the engine's gradients until `endRound`. */
  beginRound(engine: TfEngine): void {
    this.#versions = new Map(Object.values(engine.state.registeredVariables).map((one) => [one, one.dataId]))
    this.#read.clear()
    this.#withGradient.clear()
    const { gradients } = engine
    engine.gradients = (objective, variables, ...rest) => {
      const watched = () => {
        const loss = objective()
        for (const { inputs } of engine.state.activeTape ?? [])
          for (const input of Object.values(inputs)) if (isVariable(input)) this.#read.add(input)
        return loss
      }
      const result = gradients.call(engine, watched, variables, ...rest)
      for (const [i, variable] of variables.entries()) if (result.grads[i]) this.#withGradient.add(variable)
      return result
    }
    this.#unwatch = () => {
      engine.gradients = gradients
    }
  }

  endRound(): void {
    this.#unwatch?.()
    this.#unwatch = undefined
  }

  /**
   * Warns of the last round's variables. Other than a moving statistic, one that changes without a gradient is a copy,
   * such as FedProx's anchor.
   */
  report(tensors: readonly ScriptTensor[]): void {
    const outside = this.#outsideOf(tensors)
    const isConstant = (one: TfVariable) => this.#versions.get(one) === one.dataId
    const isLearnt = (one: TfVariable) => this.#withGradient.has(one) || statisticsPattern.test(one.name)
    const trained = outside.filter((one) => isLearnt(one) && !isConstant(one))
    this.#warnOnce('trained', trained)
    this.#warnOnce('constant', outside.filter(isConstant))
  }

  /** A script may train copies, and write them into the model. Its loss then does not read the model's own tensors. */
  #outsideOf(tensors: readonly ScriptTensor[]): TfVariable[] {
    const sources = new Set(tensors.map(({ source }) => source))
    const copies = tensors.filter(
      ({ source, role }) => role !== 'buffer' && !this.#read.has(source as TfVariable),
    )
    const unlisted = [...this.#read].filter((one) => !sources.has(one))
    // A model that the loss never reads may be derived from the variables, as their moving average is.
    const byValues = unlisted.length < this.#read.size && !needsDownload()
    const others = unlisted.filter((one) => {
      const sameSize = copies.filter(({ shape }) => sizeOfShape(shape) === sizeOfShape(one.shape))
      return sameSize.length === 0 || (byValues && isLiveFloat(one) && !isCloseToAny(one, sameSize))
    })
    // The model has them in another form, such as one flat array.
    if (others.length === this.#read.size) return []
    return others.filter(isLiveFloat)
  }

  #warnOnce(kind: 'trained' | 'constant', variables: readonly TfVariable[]): void {
    if (variables.length === 0 || this.#warned.has(kind)) return
    this.#warned.add(kind)
    const names = someOf(variables.map(({ name, shape }) => `${name} [${shape.join(', ')}]`))
    const problem =
      kind === 'trained'
        ? `The script trains ${names}, which the joined model does not list. These weights are neither exchanged nor saved, so the members' models differ.`
        : `The script uses ${names}, which the joined model does not list. These weights are neither exchanged nor compared, so the members' models may differ.`
    warn(`${problem} ${remedy}`)
  }
}

const isLiveFloat = (one: TfVariable): boolean => one.dtype === 'float32' && !Reflect.get(one, 'isDisposed')

function isCloseToAny(variable: TfVariable, tensors: readonly ScriptTensor[]): boolean {
  const start = withValues(variable, (values) => [...values.subarray(0, comparedValues)])
  const limit = copyTolerance * Math.hypot(...start)
  return tensors.some((tensor) =>
    tensor.borrow((values) => Math.hypot(...start.map((value, i) => value - Number(values[i]))) <= limit),
  )
}
