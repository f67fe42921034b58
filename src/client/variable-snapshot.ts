/** Remembers and recognises the values of small variables of TensorFlow.js. */
import { createHash } from 'node:crypto'
import type { TfVariable } from './model-types.ts'
import { needsDownload, type TfEngine, type TfTensor } from './tf-engine.ts'

export type Variable = TfVariable & TfTensor

/** The values that some variables have now. */
export class VariableSnapshot {
  readonly #variables: readonly Variable[]
  readonly #copies: readonly TfTensor[]
  readonly key: unknown

  constructor(engine: TfEngine, variables: readonly Variable[]) {
    this.#variables = variables
    this.#copies = variables.map((x) => engine.keep(engine.runKernel('Identity', { x }, {})))
    this.key = keyOf(variables)
  }

  get hasChanged(): boolean {
    return keyOf(this.#variables) !== this.key
  }

  restore(): void {
    for (const [i, variable] of this.#variables.entries()) variable.assign(this.#copies[i])
  }

  dispose(): void {
    for (const copy of this.#copies) copy.dispose()
  }
}

/** Equal for equal values. WebGPU cannot read them at once, so there only a clone counts as equal. */
export function keyOf(variables: readonly Variable[]): unknown {
  if (needsDownload()) return variables[0]?.dataId

  const hash = createHash('sha256')
  for (const variable of variables) hash.update(variable.dataSync() as Float32Array)
  return hash.digest('base64')
}
