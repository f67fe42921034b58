/** Makes one data set of several that have the same format. */
import { type BatchTensor, copyRow, type Dataset, emptyTensor } from './samples.ts'

/** The samples of `first` come first. Closing the result closes none of the parts. */
export function joinDatasets(first: Dataset, others: readonly Dataset[]): Dataset {
  const parts = [first, ...others]
  const starts = parts.map((_, i) => parts.slice(0, i).reduce((sum, { size }) => sum + size, 0))

  /** Reads each part's share of `indices`, and puts the rows of its tensors into the order of `indices`. */
  async function gather(
    indices: ArrayLike<number>,
    read: (part: Dataset, rows: readonly number[]) => Promise<readonly BatchTensor[]>,
  ): Promise<BatchTensor[]> {
    const all = Array.from(indices)
    const byPart = Map.groupBy(all.keys(), (place) =>
      starts.findLastIndex((start) => start <= Number(all[place])),
    )
    const gathered: BatchTensor[] = []
    for (const [part, places] of byPart.size > 0 ? byPart : new Map<number, number[]>([[0, []]])) {
      const rows = places.map((place) => Number(all[place]) - Number(starts[part]))
      for (const [i, tensor] of (await read(parts[part] as Dataset, rows)).entries()) {
        gathered[i] ??= emptyTensor({ ...tensor, shape: tensor.shape.slice(1) }, all.length)
        for (const [row, place] of places.entries()) copyRow(tensor, row, gathered[i], place)
      }
    }
    return gathered
  }

  return {
    size: parts.reduce((sum, { size }) => sum + size, 0),
    inputs: first.inputs,
    ...(first.target && { target: first.target }),
    async read(indices, options) {
      const tensors = await gather(indices, async (part, rows) => {
        const { inputs, target } = await part.read(rows, options)
        return target ? [...inputs, target] : inputs
      })
      const target = tensors[first.inputs.length]
      return {
        size: indices.length,
        inputs: tensors.slice(0, first.inputs.length),
        ...(target && { target }),
      }
    },
    async readTargets(indices, options) {
      const [targets] = await gather(indices, async (part, rows) => {
        const target = await part.readTargets(rows, options)
        return target ? [target] : []
      })
      return targets
    },
    close: async () => {},
  }
}
