/** Checks the values of tensors on WebGPU, which arrive only after the call that has got them. */
import { reasonOf } from '../util/coded-error.ts'
import { shapeOfBatch } from './loss-inputs.ts'
import { warn } from './output.ts'
import type { TfEngine, TfTensor } from './tf-engine.ts'

export class LateCheck {
  #failure: unknown

  /**
   * Passes readable copies of `tensors` to `check`, once their values have arrived. Its error is printed at once.
   *
   * @throws the error of an earlier check
   */
  add<const Tensors extends readonly TfTensor[]>(
    engine: TfEngine,
    tensors: Tensors,
    check: (...copies: Tensors) => unknown,
  ): void {
    if (this.#failure !== undefined) throw this.#failure

    Promise.all(tensors.map((tensor) => readableCopy(engine, tensor)))
      .then((copies) => Reflect.apply(check, undefined, copies))
      .catch((error: unknown) => {
        this.#failure ??= error
        warn(reasonOf(error))
      })
  }
}

async function readableCopy(engine: TfEngine, x: TfTensor): Promise<TfTensor & { shape: readonly number[] }> {
  // The script may dispose of its tensor during the download.
  const kept = engine.keep(engine.runKernel('Identity', { x }, {}))
  try {
    const values = await kept.data()
    return { shape: shapeOfBatch(kept), data: async () => values, dataSync: () => values, dispose() {} }
  } finally {
    kept.dispose()
  }
}
