/**
 * A script's local tensors, outside the swarm. They belong to every candidate for the personalised model, but are not in
 * the shared memory. So the script lends them through two files in its temporary state directory.
 */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { modelError } from '../../model/errors.ts'
import { readTensorFile } from '../../model/files/model-file.ts'
import { safetensorsParts } from '../../model/files/safetensors.ts'
import { flatten, type Layout, layoutOf, unflatten } from '../../model/flatten.ts'
import type { LocalFiles } from '../../model/trainer/messages.ts'
import { findLocalTensors } from '../state/local-tensors.ts'

export class LentTensors {
  readonly layout: Layout
  /** The values with which the swarm's run has ended. */
  readonly ofSwarm: Float32Array
  readonly #folder: string

  private constructor(layout: Layout, ofSwarm: Float32Array, folder: string) {
    this.layout = layout
    this.ofSwarm = ofSwarm
    this.#folder = folder
  }

  /**
   * Returns undefined if the state directory `data` has no local tensors.
   *
   * @throws MODEL_FILE_FAILED, MODEL_FILE_DAMAGED
   */
  static async open(data: string, folder: string): Promise<LentTensors | undefined> {
    const found = await findLocalTensors(data)
    if (found === undefined) return undefined
    const { tensors } = await readTensorFile(found.path)
    const layout = layoutOf(tensors)
    const values = tensors.map((tensor) => tensor.values)
    return new LentTensors(layout, flatten(values, layout), folder)
  }

  /** Returns the field of a request that makes the script load `values`. */
  async give(values: Float32Array): Promise<LocalFiles> {
    const loadLocal = join(this.#folder, 'medoid-load-local.safetensors')
    await writeFile(loadLocal, safetensorsParts({ tensors: unflatten(values, this.layout), metadata: {} }))
    return { loadLocal }
  }

  /** The field of a request to train after which `take` has the result. */
  get wanted(): Required<Pick<LocalFiles, 'saveLocal'>> {
    return { saveLocal: join(this.#folder, 'medoid-save-local.safetensors') }
  }

  /** Copies the trained tensors to `values`. @throws MODEL_FILE_FAILED, MODEL_TRAINER_NOT_FINITE */
  async take(values: Float32Array): Promise<void> {
    const { saveLocal } = this.wanted
    const saved = new Map((await readTensorFile(saveLocal)).tensors.map((one) => [one.name, one.values]))
    await rm(saveLocal)
    for (const { name, start, end } of this.layout) {
      // A script does not save a frozen tensor that it has not changed.
      const trained = saved.get(name)
      if (trained?.length !== end - start) continue
      if (trained.some((value, i) => !Number.isFinite(value) && value !== values[start + i]))
        throw modelError({ code: 'MODEL_TRAINER_NOT_FINITE', tensor: name })
      values.set(trained, start)
    }
  }
}
